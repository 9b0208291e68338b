#include "tools/dev/guardian/control_socket.hpp"

#include "schema/base/json_io.hpp"
#include "schema/reason_names.hpp"
#include "services/program/files.hpp"

#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

namespace pessoa::dev {

namespace {

constexpr size_t control_line_bytes_max = 1 << 20;

// Calls bind or connect. An address holds 107 bytes, so a longer path goes through a descriptor of its directory.
int call_with_address(int (*call)(int, const sockaddr*, socklen_t), int socket, std::string path) {
  sockaddr_un address{AF_UNIX, {}};
  program::owned_descriptor directory;
  if (path.size() >= sizeof address.sun_path) {
    const std::filesystem::path whole{path};
    directory = program::owned_descriptor{::open(whole.parent_path().c_str(), O_PATH | O_CLOEXEC)};
    path = "/proc/self/fd/" + std::to_string(directory.get()) + "/" + whole.filename().string();
  }
  path.copy(address.sun_path, sizeof address.sun_path - 1);
  return call(socket, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0 ? 0 : errno;
}

// `buffer` keeps what came behind the line. None: the connection has ended, or the line is too long.
std::optional<std::string> receive_line(int connection, std::string& buffer) {
  while (buffer.find('\n') == std::string::npos) {
    char piece[4096];
    const auto count = ::read(connection, piece, sizeof piece);
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0 || buffer.size() > control_line_bytes_max) return std::nullopt;
    buffer.append(piece, static_cast<size_t>(count));
  }
  auto line = buffer.substr(0, buffer.find('\n'));
  buffer.erase(0, line.size() + 1);
  return line;
}

// Printing or copying a value recurses, and no request needs more than a few levels.
program::json parse_request(const std::string& line) {
  bool too_deep = false;
  auto request =
      json_io::try_parse<program::json>(line, [&](int depth, program::json::parse_event_t, program::json&) {
        return !(too_deep = too_deep || depth > 8);
      });
  return too_deep ? program::json{} : request;
}

} // namespace

result<program::json> ask_guardian(const std::string& path, const program::json& request) {
  const program::owned_descriptor connection{::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  if (const int number = call_with_address(::connect, connection.get(), path); number != 0)
    return error{ec::disconnected, "the cluster's guardian is not at " + path + ": " + std::strerror(number)};
  (void)program::write_all(connection.get(), program::print(request) + "\n");
  std::string buffer;
  auto answer = json_io::try_parse<program::json>(receive_line(connection.get(), buffer).value_or(""));
  if (!answer.is_object() || !answer["ok"].is_boolean())
    return error{ec::disconnected, "the cluster's guardian at " + path + " did not answer"};
  if (answer["ok"].get<bool>()) {
    answer.erase("ok");
    return answer;
  }
  error failure{ec::internal, answer.value("error", ""), reason_named(answer.value("reason", ""))};
  for (auto& known : all_errors())
    if (known.code != ec::none && known.name == answer.value("code", "")) failure.code = known.code;
  return failure;
}

result<program::owned_descriptor> listen_for_control(const std::string& path) {
  program::owned_descriptor listener{::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  ::unlink(path.c_str());
  int number = call_with_address(::bind, listener.get(), path);
  if (number == 0 && (::chmod(path.c_str(), 0600) != 0 || ::listen(listener.get(), SOMAXCONN) != 0))
    number = errno;
  if (number != 0) return file_error("cannot listen at", path, number);
  return listener;
}

void serve_control(int connection, const std::function<result<program::json>(const program::json&)>& answer) {
  std::string buffer;
  while (auto line = receive_line(connection, buffer)) {
    const auto request = parse_request(*line);
    const auto fields =
        request.is_object()
            ? answer(request)
            : error{ec::malformed_message,
                    R"(a request is a JSON object on one line, such as {"command":"status"})"};
    program::json out{{"ok", fields.ok()}};
    out.update(fields ? *fields
                      : program::json{{"code", describe(fields.error().code).name},
                                      {"error", fields.error().message},
                                      {"reason", pessoa::name_of(fields.error().reason)}});
    if (program::write_all(connection, program::print(out) + "\n") != 0) return;
  }
}

} // namespace pessoa::dev
