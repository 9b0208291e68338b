# Numbers, times and arrays in text, for all tools.
pessoa_library(pessoa_types_text
  SOURCES
    array_text.cpp
    binary_decimal.cpp
    number_text.cpp
    time_text.cpp
  LINK pessoa_schema
  PRIVATE_LINK fmt::fmt)
pessoa_library(pessoa_types_md5 SOURCES md5.cpp LINK pessoa_schema PRIVATE_LINK PkgConfig::openssl)
# The description of a topic's columns, for all that write or read one.
pessoa_library(pessoa_types_columns SOURCES alternatives.cpp description.cpp LINK pessoa_schema PRIVATE_LINK pessoa_json)
# JSON split into its parts, as they are written.
pessoa_library(pessoa_types_json SOURCES json_parts.cpp LINK pessoa_schema PRIVATE_LINK pessoa_json PkgConfig::simdjson)
# The rows in Debezium's change events.
pessoa_library(pessoa_types_envelope SOURCES envelope.cpp LINK pessoa_types_columns pessoa_types_json pessoa_types_text PRIVATE_LINK fmt::fmt)
# Dates and amounts as spreadsheets save them, for CSV input and for the doubts of queries.
pessoa_library(pessoa_types_forms
  SOURCES
    amount_text.cpp
    date_pattern.cpp
    form_survey.cpp
  LINK pessoa_types_text)
# A library of its own, so that a node does not link cctz.
pessoa_library(pessoa_types_zones SOURCES time_zone.cpp local_days.cpp LINK pessoa_types_text PRIVATE_LINK pessoa_cctz)
