find_path(VALIJSON_INCLUDE valijson/validator.hpp)
if(NOT VALIJSON_INCLUDE)
  message(FATAL_ERROR "Pessoa needs valijson, which is not installed. Run scripts/setup, or as root:\n  apt-get install libvalijson-dev")
endif()

# Schemas and their data, without I/O.
pessoa_library(pessoa_registry_formats
  SOURCES
    avro/decoder.cpp
    avro/encoder.cpp
    avro/logical_values.cpp
    avro/parser.cpp
    avro/resolution.cpp
    avro/wording.cpp
    formats/json_text.cpp
    formats/json_value.cpp
    formats/parsed_schema.cpp
    formats/value_fault.cpp
    json_schema/comparison.cpp
    json_schema/conditions.cpp
    json_schema/exact_number.cpp
    json_schema/json_schema.cpp
    json_schema/json_value.cpp
    json_schema/keywords.cpp
    json_schema/name_pattern.cpp
    json_schema/schema_graph.cpp
    json_schema/string_formats.cpp
    json_schema/uri.cpp
    protobuf/comparison.cpp
    protobuf/decoder.cpp
    protobuf/descriptor_writer.cpp
    protobuf/encoder.cpp
    protobuf/file_reader.cpp
    protobuf/linker.cpp
    protobuf/plain_types.cpp
    protobuf/protobuf_schema.cpp
    protobuf/record_walk.cpp
    protobuf/text_writer.cpp
    avro/outline.cpp
    formats/outline.cpp
    formats/time_units.cpp
    json_schema/value_rules.cpp
    protobuf/built_in_names.cpp
    protobuf/outline.cpp
    json_schema/validator.cpp
    avro/columns.cpp
    formats/schema_columns.cpp
    json_schema/columns.cpp
    protobuf/columns.cpp
  LINK pessoa_types_columns pessoa_types_text
  PRIVATE_LINK pessoa_protobuf pessoa_re2 pessoa_json fmt::fmt)
target_include_directories(pessoa_registry_formats SYSTEM PRIVATE ${VALIJSON_INCLUDE})

# The store, its import, and framed records.
pessoa_library(pessoa_registry
  SOURCES
    import/foreign_topic.cpp
    import/import_plan.cpp
    record_codec.cpp
    refusal.cpp
    store/change.cpp
    store/rules.cpp
    store/schema_cache.cpp
    store/store.cpp
    store/store_copy.cpp
    store/store_guards.cpp
    store/store_log.cpp
    store/store_state.cpp
    store/topic_guards.cpp
    framing.cpp
    schema_sources.cpp
    store/guid.cpp
    store/matching.cpp
    store/mirror_maker.cpp
    store/provenance.cpp
    store/provenance_notes.cpp
  LINK pessoa_registry_formats pessoa_client
  PRIVATE_LINK pessoa_client_worker pessoa_types_md5 pessoa_json fmt::fmt)
# tests/registry links copies of these with planted bugs, and the linker takes whole objects.
set_source_files_properties(store/store_log.cpp store/store_state.cpp PROPERTIES UNITY_GROUP planted)
