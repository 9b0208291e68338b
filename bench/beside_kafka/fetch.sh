# Sourced from the project's root: fetches Kafka into $tools/lib.
tools=$PWD/build/beside_kafka
for program in mvn javac; do
  command -v "$program" >/dev/null || { echo "$0: $program is missing; install maven and default-jdk-headless" >&2; exit 1; }
done
if [ ! "$tools/stamp" -nt bench/beside_kafka/pom.xml ]; then
  rm -rf "$tools/lib"
  mvn -B -q -f bench/beside_kafka/pom.xml dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$tools/lib" >&2
  touch "$tools/stamp"
fi
