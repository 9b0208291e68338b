# Sourced from the project's root: fetches Kafka into $tools/lib.
tools=$PWD/build/beside_kafka
scripts/setup --tools=java >&2
if [ ! "$tools/stamp" -nt bench/beside_kafka/pom.xml ]; then
  rm -rf "$tools/lib"
  mvn -B -q -itr -f bench/beside_kafka/pom.xml -DoutputDirectory="$tools/lib" >&2
  touch "$tools/stamp"
fi
