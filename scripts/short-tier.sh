# The environment of the short tier of tests. scripts/test and scripts/check read this file.
export PESSOA_SHORT_TIER=1 # tests/system/tier.py
export PESSOA_CHAOS_SECONDS=${PESSOA_CHAOS_SECONDS:-5} PESSOA_KILL_ROUNDS=${PESSOA_KILL_ROUNDS:-2}
