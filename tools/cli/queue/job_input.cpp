#include "tools/cli/queue/job_input.hpp"

#include "schema/base/joined.hpp"
#include "services/formats/record_json.hpp"
#include "services/program/values.hpp"

#include <cerrno>
#include <cstring>
#include <sys/mman.h>

namespace pessoa::cli {

namespace {

// Reading begins at its start.
result<program::owned_descriptor> file_in_memory(std::string_view content) {
  program::owned_descriptor file{::memfd_create("job", MFD_CLOEXEC)};
  const int failure = file ? program::write_all(file.get(), content) : errno;
  if (failure != 0)
    return error{ec::internal, joined("cannot keep a job in memory: ", std::strerror(failure))};
  (void)::lseek(file.get(), 0, SEEK_SET);
  return file;
}

std::string job_bytes_as_json(const std::optional<std::string_view>& bytes) {
  std::string out;
  formats::append_json_bytes(out, bytes ? std::optional{as_bytes(*bytes)} : std::nullopt);
  return out;
}

std::string job_headers_as_json(const client::received& record) {
  std::vector<std::string> headers;
  headers.reserve(record.headers.size());
  for (const auto& [key, value] : record.headers)
    headers.push_back(
        joined("{\"key\":", job_bytes_as_json(key), ",\"value\":", job_bytes_as_json(value), "}"));
  return "[" + program::join(headers, ",") + "]";
}

} // namespace

job_inputs::job_inputs(std::string queue, program::environment inherited,
                       const std::vector<std::string>& arguments)
    : queue_(std::move(queue)), inherited_(std::move(inherited)) {
  // A worker may be the program of another one's job.
  std::erase_if(inherited_, [](const auto& each) { return each.first.starts_with("PESSOA_JOB_"); });
  constexpr size_t usual_bytes_max = 32 << 10, entry_bytes = sizeof(char*) + 2, other_bytes = 8 << 10;
  size_t used = other_bytes + queue_.size();
  for (const auto& [name, value] : inherited_)
    used += entry_bytes + name.size() + value.size();
  for (const auto& argument : arguments)
    used += entry_bytes + argument.size();
  const auto room = std::max(static_cast<size_t>(::sysconf(_SC_ARG_MAX)), used) - used;
  variable_bytes_max_ = std::min(usual_bytes_max, room / 2);
}

result<job_input> job_inputs::make(const client::received& job, int64_t deliveries) const {
  const auto headers = job_headers_as_json(job);
  job_input out;
  PESSOA_TRY(out.value, file_in_memory(job.value.value_or("")));
  PESSOA_TRY(out.details,
             file_in_memory(
                 joined("{\"queue\":", job_bytes_as_json(queue_), ",\"topic\":", job_bytes_as_json(job.topic),
                        ",\"partition\":", job.partition, ",\"offset\":", job.offset,
                        ",\"timestamp\":", job.timestamp_ms, ",\"deliveries\":", deliveries,
                        ",\"key\":", job_bytes_as_json(job.key), ",\"headers\":", headers, "}\n")));
  out.variables = inherited_;
  out.variables.insert({{"PESSOA_JOB_QUEUE", queue_},
                        {"PESSOA_JOB_TOPIC", std::string{job.topic}},
                        {"PESSOA_JOB_PARTITION", std::to_string(job.partition)},
                        {"PESSOA_JOB_OFFSET", std::to_string(job.offset)},
                        {"PESSOA_JOB_TIMESTAMP", std::to_string(job.timestamp_ms)},
                        {"PESSOA_JOB_DELIVERIES", std::to_string(deliveries)},
                        {"PESSOA_JOB_FILE", joined("/dev/fd/", out.details.get())}});
  if (!job.value) out.variables["PESSOA_JOB_NULL_VALUE"] = "1";
  std::vector<std::string> omitted;
  // Many languages would change bytes that are not UTF-8, or fail on them.
  const auto set_if_it_fits = [&](const char* name, std::string_view text) {
    if (text.size() <= variable_bytes_max_ && text.find('\0') == std::string_view::npos && is_utf8(text))
      out.variables[name] = text;
    else
      omitted.emplace_back(name);
  };
  if (job.key) set_if_it_fits("PESSOA_JOB_KEY", *job.key);
  set_if_it_fits("PESSOA_JOB_HEADERS", headers);
  out.omits_variables = !omitted.empty();
  if (out.omits_variables) out.variables["PESSOA_JOB_OMITTED"] = program::join(omitted, " ");
  return out;
}

} // namespace pessoa::cli
