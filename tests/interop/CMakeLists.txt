# Foreign clients of Debian against the real binary: one ctest per client.
foreach(file kcat kafka_python confluent groups native_groups changes pycapnp transactions requests)
  pessoa_python_test(interop ${file} DEBIAN kafka_python confluent groups native_groups changes transactions)
  set_tests_properties(interop.${file} PROPERTIES
    ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>" LABELS interop COST ${starts_early} TIMEOUT ${end_to_end_timeout})
endforeach()
set_property(TEST interop.pycapnp APPEND PROPERTY ENVIRONMENT "PESSOA_SCHEMA=${CMAKE_BINARY_DIR}/client.capnp")
set_property(TEST interop.requests APPEND PROPERTY ENVIRONMENT "PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/security:${CMAKE_SOURCE_DIR}/kafka")
add_executable(native_member native_member.cpp)
target_link_libraries(native_member PRIVATE pessoa_client)
add_executable(plain_member plain_member.cpp)
target_link_libraries(plain_member PRIVATE pessoa_wire)
# It also runs examples/group.cpp.
set_tests_properties(interop.native_groups PROPERTIES
  ENVIRONMENT "PESSOA_BIN=$<TARGET_FILE:pessoa>;PESSOA_GROUP_EXAMPLE=${CMAKE_BINARY_DIR}/examples/group;PESSOA_NATIVE_MEMBER=$<TARGET_FILE:native_member>;PESSOA_PLAIN_MEMBER=$<TARGET_FILE:plain_member>"
  FIXTURES_REQUIRED built_examples)
add_executable(native_transactions native_transactions.cpp)
target_link_libraries(native_transactions PRIVATE pessoa_client)
set_property(TEST interop.transactions APPEND PROPERTY ENVIRONMENT "PESSOA_NATIVE_TRANSACTIONS=$<TARGET_FILE:native_transactions>")
pessoa_long_tests(interop.kcat) # interop.confluent has the same library, librdkafka
pessoa_limit_programs()
