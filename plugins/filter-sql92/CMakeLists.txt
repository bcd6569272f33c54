mosaic_plugin(filter-sql92
	SOURCES filter_sql92.c lex.c number.c parse.c program.c properties.c run.c text.c)
