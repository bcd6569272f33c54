# cmake -DFROM=FILE -DTO=FILE.c -DNAME=IDENTIFIER -P embed_text.cmake
# Writes a text file as a C string.
file(READ ${FROM} hex HEX)
string(REGEX REPLACE "(..)" "0x\\1," bytes "${hex}")
file(WRITE ${TO} "const unsigned char ${NAME}[] = { ${bytes} 0 };\n")
