# Records as text, and offsets. Nothing here connects.
pessoa_library(pessoa_formats
  SOURCES
    column_advice.cpp
    column_types.cpp
    csv_input.cpp
    csv_layout.cpp
    csv_numbers.cpp
    csv_output.cpp
    csv_parser.cpp
    csv_summaries.cpp
    csv_table.cpp
    document_sniffer.cpp
    embedded_json.cpp
    input_format.cpp
    input_option_table.cpp
    input_source.cpp
    json_frames.cpp
    json_input.cpp
    json_members.cpp
    kept_input.cpp
    offset_expression.cpp
    record_format.cpp
    record_input.cpp
    record_json.cpp
    text_encoding.cpp
    value_output.cpp
  LINK pessoa_program_words pessoa_types_json
  PRIVATE_LINK pessoa_wire PkgConfig::simdjson)
