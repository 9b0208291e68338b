# `pessoa backup` and `pessoa restore`.
pessoa_library(pessoa_backup PRECOMPILED pessoa_cli_headers
  SOURCES
    access_backup.cpp
    access_file.cpp
    applications.cpp
    archive_check.cpp
    archive_plan.cpp
    backup.cpp
    backup_directory.cpp
    backup_plan.cpp
    batch_file.cpp
    bucket_restore.cpp
    changed_topics.cpp
    checked_json.cpp
    group_restore.cpp
    manifest.cpp
    open_transactions.cpp
    ownership_restore.cpp
    partition_backup.cpp
    partition_restore.cpp
    queue_backup.cpp
    queue_entries.cpp
    queue_restore.cpp
    report.cpp
    restore.cpp
    restore_requests.cpp
    saved_schemas.cpp
    silence_watch.cpp
    tombstone_samples.cpp
    transfers.cpp
  LINK pessoa_reports pessoa_registry)
