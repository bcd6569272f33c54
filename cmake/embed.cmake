# cmake -DFROM=DIRECTORY -DTO=FILE.c -P embed.cmake
# Writes the console's files as the table that tools/console/server/embedded.h declares.
file(GLOB_RECURSE paths RELATIVE ${FROM} ${FROM}/*.html ${FROM}/*.css ${FROM}/*.js ${FROM}/*.svg)
set(arrays "")
set(rows "")
foreach(path IN LISTS paths)
	string(MAKE_C_IDENTIFIER ${path} name)
	file(READ ${FROM}/${path} hex HEX)
	string(REGEX REPLACE "(..)" "0x\\1," bytes "${hex}")
	string(APPEND arrays "static const unsigned char ${name}[] = { ${bytes} };\n")
	string(APPEND rows "\t{ \"${path}\", ${name}, sizeof(${name}) },\n")
endforeach()
file(WRITE ${TO} "#include \"console/server/embedded.h\"\n${arrays}"
	"const struct embedded_file console_files[] = {\n${rows}\t{ NULL, NULL, 0 }\n};\n")
