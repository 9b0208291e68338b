# The loader of `produce`, the HTTP API and the console.
pessoa_library(pessoa_load SOURCES record_loader.cpp LINK pessoa_schemas)
