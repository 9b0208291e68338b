# Secured nodes of the real binary.
foreach(file secured_nodes secured_login token_login kafka_rights rpc_rights rolling quotas foreign_producer equal_rights
  bucket_rights queue_rights letter_rights printed_settings trust_anchors unmatched_entries secured_mirror secured_source audit_sync
  exposure file_modes self_enforcing worker_rights secret_flags outgoing_logins)
  pessoa_python_test(security ${file} DEBIAN secured_login token_login)
  set_tests_properties(security.${file} PROPERTIES COST ${starts_early} TIMEOUT ${end_to_end_timeout} ENVIRONMENT
    "PESSOA_BIN=$<TARGET_FILE:pessoa>;PESSOA_SCHEMA=${CMAKE_BINARY_DIR}/client.capnp;PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/system:${CMAKE_SOURCE_DIR}/tests/console:${CMAKE_SOURCE_DIR}/tests/connect:${CMAKE_SOURCE_DIR}/tests/chaos:${CMAKE_SOURCE_DIR}/kafka")
endforeach()
set_tests_properties(security.secured_nodes PROPERTIES RESOURCE_LOCK default-ports) # for `pessoa dev up`
set_tests_properties(security.exposure security.outgoing_logins PROPERTIES SKIP_RETURN_CODE 77) # where no network of its own is to be had
pessoa_long_tests(security.foreign_producer)
math(EXPR rpc_rights_timeout "3 * ${end_to_end_timeout}") # it runs hundreds of commands, which is slow on a busy machine
set_tests_properties(security.rpc_rights PROPERTIES TIMEOUT ${rpc_rights_timeout})
pessoa_starts(pessoa-streams security.secured_login security.exposure security.file_modes security.secret_flags)
pessoa_starts(pessoa-connect security.secured_login security.trust_anchors security.secret_flags security.outgoing_logins)
pessoa_starts(pessoa-streams security.worker_rights)
pessoa_starts(pessoa-connect security.worker_rights)
pessoa_starts(pessoa-console security.equal_rights security.unmatched_entries security.exposure security.secret_flags)
pessoa_limit_programs()
