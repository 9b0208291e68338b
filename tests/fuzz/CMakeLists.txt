# The libFuzzer targets: preset `fuzz` builds these and what they link, and nothing else (docs/internals/hacking.md, Fuzzing).
#
# Our own libraries are instrumented too (cmake/toolchain.cmake): a target that enters through a library of Debian's
# is blind in it, so aim at our code.

# pessoa_fuzz(NAME [SOURCES NAME_fuzz.cpp...] [LINK libs...]): builds NAME_fuzz. Seeds lie in corpus/NAME.
function(pessoa_fuzz name)
  cmake_parse_arguments(arg "" "" "SOURCES;LINK" ${ARGN})
  if(NOT arg_SOURCES)
    set(arg_SOURCES ${name}_fuzz.cpp)
  endif()
  add_executable(${name}_fuzz ${arg_SOURCES})
  target_include_directories(${name}_fuzz PRIVATE ${CMAKE_SOURCE_DIR})
  target_link_libraries(${name}_fuzz PRIVATE ${arg_LINK})
  target_link_options(${name}_fuzz PRIVATE -fsanitize=fuzzer)
endfunction()

pessoa_fuzz(uuid SOURCES uuid_fuzz.cpp LINK pessoa_schema)
pessoa_fuzz(batch_validate LINK pessoa_schema)
pessoa_fuzz(gzip LINK pessoa_schema PkgConfig::zlib)
pessoa_fuzz(http_request LINK pessoa_node_io)
pessoa_fuzz(kafka_decode LINK pessoa_kafka_codec pessoa_kafka_draw)
pessoa_fuzz(kafka_frame_reader LINK pessoa_node_io)
pessoa_fuzz(kafka_serve LINK pessoa_kafka)
pessoa_fuzz(log_recovery LINK pessoa_persistence pessoa_sim_disk)
pessoa_fuzz(lz4 LINK pessoa_schema)
pessoa_fuzz(pgoutput LINK pessoa_pgoutput)
pessoa_fuzz(producer_table LINK pessoa_schema)
pessoa_fuzz(record_input LINK pessoa_cli_words)
pessoa_fuzz(rpc_request LINK pessoa_node_requests)
pessoa_fuzz(sasl LINK pessoa_protocol)
pessoa_fuzz(token LINK pessoa_protocol)
pessoa_fuzz(snappy LINK pessoa_schema)
pessoa_fuzz(stream_filter LINK pessoa_node_io)
pessoa_fuzz(transaction_records LINK pessoa_schema)
pessoa_fuzz(zstd LINK pessoa_schema PkgConfig::zstd)
