# Numbers and times in text, for all tools.
pessoa_library(pessoa_sql_text
  SOURCES
    text/number_text.cpp
    text/time_text.cpp
  LINK pessoa_schema
  PRIVATE_LINK fmt::fmt)
# A library of its own, so that a node does not link cctz.
pessoa_library(pessoa_sql_zones SOURCES text/time_zone.cpp LINK pessoa_sql_text PRIVATE_LINK pessoa_cctz)
