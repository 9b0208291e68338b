# The libFuzzer targets: preset `fuzz` builds these and what they link, and nothing else (docs/internals/hacking.md, Fuzzing).
#
# Our own libraries are instrumented too (cmake/toolchain.cmake): a target that enters through a library of Debian's
# is blind in it, so aim at our code.

if(NOT PESSOA_FUZZ)
  add_library(pessoa_fuzz_replay STATIC replay_main.cpp)
  target_compile_options(pessoa_fuzz_replay PRIVATE ${test_flags})

  # Each target has a bug to find, which still fits the code. Finding it takes a build: plants.py without --check.
  add_test(NAME "fuzz: every target has a bug to find" COMMAND ${PESSOA_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/plants.py --check)
  set_tests_properties("fuzz: every target has a bug to find" PROPERTIES TIMEOUT 60 LABELS fuzz
    REQUIRED_FILES ${CMAKE_SOURCE_DIR}) # it reads the sources that the plants name, so any change may affect it
endif()

# pessoa_fuzz(NAME [SOURCES NAME_fuzz.cpp...] [LINK libs...]): builds NAME_fuzz. Seeds lie in corpus/NAME.
# The other presets build NAME_replay, which runs the corpus without libFuzzer, and have the tests of both.
function(pessoa_fuzz name)
  cmake_parse_arguments(arg "" "" "SOURCES;LINK" ${ARGN})
  if(NOT arg_SOURCES)
    set(arg_SOURCES ${name}_fuzz.cpp)
  endif()
  if(PESSOA_FUZZ)
    add_executable(${name}_fuzz ${arg_SOURCES})
    target_include_directories(${name}_fuzz PRIVATE ${CMAKE_SOURCE_DIR})
    target_link_libraries(${name}_fuzz PRIVATE ${arg_LINK})
    target_link_options(${name}_fuzz PRIVATE -fsanitize=fuzzer)
    return()
  endif()
  add_executable(${name}_replay ${arg_SOURCES})
  target_include_directories(${name}_replay PRIVATE ${CMAKE_SOURCE_DIR})
  target_link_libraries(${name}_replay PRIVATE pessoa_fuzz_replay ${arg_LINK})
  target_compile_options(${name}_replay PRIVATE ${test_flags})
  target_compile_definitions(${name}_replay PRIVATE PESSOA_FUZZ_REPLAY)
  pessoa_precompile(${name}_replay pessoa_test_headers)
  add_test(NAME "corpus: ${name}" COMMAND ${name}_replay ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
  set_tests_properties("corpus: ${name}" PROPERTIES TIMEOUT 120)
  add_test(NAME "fuzz: ${name}" COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run_short.sh ${name})
  set_tests_properties("fuzz: ${name}" PROPERTIES TIMEOUT 120 SKIP_RETURN_CODE 77 LABELS "fuzz;long" PROCESSORS ${busy_slots})
endfunction()

pessoa_fuzz(uuid SOURCES uuid_fuzz.cpp LINK pessoa_schema)
pessoa_fuzz(avro_data LINK pessoa_registry_formats)
pessoa_fuzz(avro_schema LINK pessoa_registry_formats)
pessoa_fuzz(batch_validate LINK pessoa_schema)
pessoa_fuzz(cron LINK pessoa_cron)
pessoa_fuzz(gzip LINK pessoa_schema PkgConfig::zlib)
pessoa_fuzz(http_request LINK pessoa_node_http)
pessoa_fuzz(json_schema LINK pessoa_registry_formats)
pessoa_fuzz(kafka_decode LINK pessoa_kafka_codec pessoa_kafka_draw)
pessoa_fuzz(kafka_frame_reader LINK pessoa_node_io)
pessoa_fuzz(kafka_serve LINK pessoa_kafka)
pessoa_fuzz(log_recovery LINK pessoa_persistence pessoa_sim_disk)
pessoa_fuzz(lz4 LINK pessoa_schema)
pessoa_fuzz(pgoutput LINK pessoa_pgoutput)
pessoa_fuzz(producer_table LINK pessoa_schema)
pessoa_fuzz(protobuf_data LINK pessoa_registry_formats)
pessoa_fuzz(protobuf_schema LINK pessoa_registry_formats)
pessoa_fuzz(record_input LINK pessoa_formats)
pessoa_fuzz(rpc_request LINK pessoa_node_requests)
pessoa_fuzz(sasl LINK pessoa_protocol)
pessoa_fuzz(settings_file LINK pessoa_toml)
pessoa_fuzz(token LINK pessoa_protocol)
pessoa_fuzz(snappy LINK pessoa_schema)
pessoa_fuzz(sql LINK pessoa_sql)
pessoa_fuzz(stream_filter LINK pessoa_node_io)
pessoa_fuzz(transaction_records LINK pessoa_schema)
pessoa_fuzz(zstd LINK pessoa_schema PkgConfig::zstd)
