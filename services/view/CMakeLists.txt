# Live views. It takes time, threads and the network from outside, so the simulator runs it.
pessoa_library(pessoa_view PLANTED
  SOURCES
    adoption.cpp
    bad_row_log.cpp
    cache_file.cpp
    reconciliation.cpp
    spill_files.cpp
    step_reader.cpp
    view_cache.cpp
    view_driver.cpp
    view_follower.cpp
    view_reports.cpp
    view_source.cpp
  LINK pessoa_query pessoa_connect_runtime pessoa_streams pessoa_persistence)
pessoa_has_coroutines(pessoa_view pessoa_view_planted)
