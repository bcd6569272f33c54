module fleet

go 1.24
