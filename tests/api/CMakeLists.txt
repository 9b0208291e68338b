pessoa_test(api
  SOURCES
    front_test.cpp
    health_test.cpp
    reports_test.cpp
  LINK pessoa_api)
