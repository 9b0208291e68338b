# The format of Iceberg tables, without I/O.
pessoa_library(pessoa_lake_format PRECOMPILED pessoa_cli_headers
  SOURCES
    avro_file.cpp
    manifest.cpp
    merge_plan.cpp
    record_resolver.cpp
    record_rows.cpp
    scalars.cpp
    schema_evolution.cpp
    schema_json.cpp
    snapshot_plan.cpp
    table_metadata.cpp
    topic_offsets.cpp
  LINK pessoa_connect_runtime pessoa_connect_state pessoa_schemas pessoa_types_columns
  PRIVATE_LINK PkgConfig::zlib)

pessoa_library(pessoa_lake PRECOMPILED pessoa_cli_headers
  SOURCES
    bucket_store.cpp
    catalog_routes.cpp
    data_reader.cpp
    data_writer.cpp
    file_catalog.cpp
    file_rewriter.cpp
    folder_store.cpp
    iceberg_sink.cpp
    key_changes.cpp
    key_index.cpp
    lake.cpp
    lake_command.cpp
    lake_reports.cpp
    misfits.cpp
    parquet_loader.cpp
    rest_catalog.cpp
    spill_file.cpp
    table.cpp
    table_comparison.cpp
    table_content.cpp
    table_upkeep.cpp
    table_writer.cpp
  LINK pessoa_lake_format pessoa_connectors
  PRIVATE_LINK ${CMAKE_DL_LIBS})

# The program loads it from its own directory, or from lib/pessoa when it is installed.
if(TARGET pessoa_arrow)
  add_library(pessoa_parquet MODULE parquet_module.cpp)
  target_include_directories(pessoa_parquet PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(pessoa_parquet PRIVATE pessoa_arrow)
  set_target_properties(pessoa_parquet PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR} CXX_VISIBILITY_PRESET hidden
    INSTALL_RPATH "$ORIGIN")
endif()
