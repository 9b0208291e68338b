#include "persistence/bucket/credentials.hpp"
#include "schema/base/text.hpp"
#include "schema/bucket_address.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <system_error>

namespace pessoa::persistence {

namespace {

error bad_credentials(std::string why) { return {ec::invalid_argument, std::move(why)}; }

std::string without_blanks(std::string_view text) {
  constexpr std::string_view blanks = " \t\r\n";
  const auto first = text.find_first_not_of(blanks);
  return first == text.npos ? "" : std::string{text.substr(first, text.find_last_not_of(blanks) + 1 - first)};
}

std::string aws_variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : without_blanks(value);
}

// They are sent in headers.
result<s3_credentials> checked_credentials(s3_credentials given) {
  for (const auto* text : {&given.access_key, &given.secret_key, &given.session_token})
    if (std::ranges::any_of(*text, [](unsigned char c) { return c < ' ' || c == 0x7f; }))
      return bad_credentials("a key or the session token has a control character");
  return given;
}

result<s3_credentials> credentials_of_variables() {
  s3_credentials given{aws_variable("AWS_ACCESS_KEY_ID"), aws_variable("AWS_SECRET_ACCESS_KEY"),
                       aws_variable("AWS_SESSION_TOKEN")};
  if (given.access_key.empty() || given.secret_key.empty())
    return bad_credentials(
        "the bucket needs credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or name a file with "
        "--bucket-credentials");
  auto checked = checked_credentials(std::move(given));
  if (!checked) return bad_credentials("the AWS_* variables: " + checked.error().message);
  return checked;
}

// Errors leave out the path: the secret itself may have been given in its place.
result<s3_credentials> credentials_of_file(const std::string& path) {
  constexpr size_t bytes_max = 64 << 10;
  const auto refuse = [](const std::string& why) {
    return bad_credentials("the file of bucket-credentials: " + why);
  };
  const auto close = [](FILE* opened) { (void)std::fclose(opened); };
  const std::unique_ptr<FILE, decltype(close)> file{std::fopen(path.c_str(), "rbe"), close};
  if (!file) return refuse(std::generic_category().message(errno));
  std::string text(bytes_max + 1, '\0');
  text.resize(std::fread(text.data(), 1, text.size(), file.get()));
  if (std::ferror(file.get()) != 0) return refuse(std::generic_category().message(errno));
  if (text.size() > bytes_max) return refuse("it is larger than 64 KiB");
  auto parsed = parse_credentials_file(text);
  if (!parsed) return refuse(parsed.error().message);
  return parsed;
}

std::string credential_value(std::string_view text) {
  auto value = without_blanks(text);
  const bool is_quoted =
      value.size() >= 2 && (value.front() == '"' || value.front() == '\'') && value.back() == value.front();
  return is_quoted ? value.substr(1, value.size() - 2) : value;
}

} // namespace

result<s3_credentials> parse_credentials_file(std::string_view text) {
  std::map<std::string, std::map<std::string, std::string>> profiles;
  std::string profile = "default";
  size_t number = 0;
  if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);
  for (const auto& raw : split_at(text, '\n')) {
    ++number;
    const auto line = without_blanks(raw);
    if (line.empty() || line.starts_with('#') || line.starts_with(';')) continue;
    if (line.starts_with('[') && line.ends_with(']')) {
      profile = without_blanks(line.substr(1, line.size() - 2));
      profiles.try_emplace(profile);
    } else if (const auto equals = line.find('='); equals != line.npos) {
      profiles[profile][lower_case(without_blanks(line.substr(0, equals)))] =
          credential_value(line.substr(equals + 1));
    } else {
      return bad_credentials("line " + std::to_string(number)
                             + " must be like aws_access_key_id = KEY, or [default]");
    }
  }
  if (profiles.size() > 1 && !profiles.contains("default"))
    return bad_credentials("it has several profiles; name one of them [default]");
  auto& values = profiles.size() == 1 ? profiles.begin()->second : profiles["default"];
  for (const std::string needed : {"aws_access_key_id", "aws_secret_access_key"})
    if (values[needed].empty()) return bad_credentials("it lacks a line " + needed + " = KEY");
  return checked_credentials(
      {values["aws_access_key_id"], values["aws_secret_access_key"], values["aws_session_token"]});
}

result<std::unique_ptr<credentials_source>> credentials_source::open(std::string file) {
  PESSOA_TRY(auto first, file.empty() ? credentials_of_variables() : credentials_of_file(file));
  return std::make_unique<credentials_source>(std::move(file), std::move(first));
}

credentials_source::reading credentials_source::current() {
  const std::lock_guard guard{mutex_};
  if (file_.empty()) return {last_, ""};
  auto read = credentials_of_file(file_);
  if (!read) return {last_, read.error().message};
  last_ = std::move(*read);
  return {last_, ""};
}

std::string credentials_source::origin() const {
  return file_.empty() ? "the AWS_* variables" : "the file of bucket-credentials";
}

result<std::string> default_s3_region() {
  auto region = aws_variable("AWS_REGION");
  if (region.empty()) return std::string{"us-east-1"};
  if (!is_region_name(region)) return bad_credentials("AWS_REGION must be a name such as eu-west-1");
  return region;
}

} // namespace pessoa::persistence
