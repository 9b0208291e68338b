pessoa_test(cli
  SOURCES command_test.cpp dev_cluster_test.cpp event_order_test.cpp histogram_test.cpp offset_expression_test.cpp processes_test.cpp
          profile_test.cpp record_format_test.cpp record_input_test.cpp record_json_test.cpp values_test.cpp
          csv_input_test.cpp json_input_test.cpp
          consume_test.cpp output_queue_test.cpp setting_units_test.cpp manifest_test.cpp archive_plan_test.cpp mirror_rules_test.cpp
  LINK pessoa_cli_core)
pessoa_test(kubernetes SOURCES kubernetes_access_test.cpp kubernetes_objects_test.cpp kubernetes_rules_test.cpp LINK pessoa_kubernetes)
pessoa_test(status SOURCES status_test.cpp LINK pessoa_status)
pessoa_test(mirror_source SOURCES mirror_source_test.cpp LINK pessoa_cli_core pessoa_cli_mirror_source PkgConfig::openssl)

