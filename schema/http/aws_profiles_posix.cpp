#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/http/aws_profiles.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <system_error>

namespace pessoa {

namespace {

error bad_credentials(std::string why) { return {ec::invalid_argument, std::move(why)}; }

std::string without_blanks(std::string_view text) {
  constexpr std::string_view blanks = " \t\r\n";
  const auto first = text.find_first_not_of(blanks);
  return first == text.npos ? "" : std::string{text.substr(first, text.find_last_not_of(blanks) + 1 - first)};
}

std::string without_quotes(const std::string& text) {
  const bool is_quoted =
      text.size() >= 2 && (text.front() == '"' || text.front() == '\'') && text.back() == text.front();
  return is_quoted ? text.substr(1, text.size() - 2) : text;
}

// `what` names the file in errors.
result<void> add_named_profiles(const std::string& path, const std::string& what, bool must_exist,
                                aws_profiles& into) {
  constexpr std::string_view word = "profile ";
  const auto text = read_aws_file(path);
  if (!text && text.error().code == ec::not_found && !must_exist) return {};
  const auto parsed = text ? parse_aws_profiles(*text) : text.error();
  if (!parsed) return bad_credentials(joined(what, ": ", parsed.error().message));
  for (const auto& [section, profile] : *parsed) {
    auto& values =
        into[section.starts_with(word) ? without_quotes(without_blanks(section.substr(word.size())))
                                       : section]
            .values;
    // A token belongs to the keys beside it.
    if (profile.has_keys()) values.erase("aws_session_token");
    for (const auto& [name, value] : profile.values)
      values[name] = value;
  }
  return {};
}

} // namespace

std::string aws_variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : without_blanks(value);
}

result<std::string> read_aws_file(const std::string& path) {
  constexpr size_t bytes_max = 1 << 20;
  const auto failure = [](int number) {
    return error{number == ENOENT ? ec::not_found : ec::invalid_argument,
                 std::generic_category().message(number)};
  };
  const auto close = [](FILE* opened) { (void)std::fclose(opened); };
  const std::unique_ptr<FILE, decltype(close)> file{std::fopen(path.c_str(), "rbe"), close};
  if (!file) return failure(errno);
  std::string text;
  char piece[4096];
  while (const auto size = std::fread(piece, 1, sizeof piece, file.get()))
    if (text.append(piece, size).size() > bytes_max) return bad_credentials("it is larger than 1 MiB");
  if (std::ferror(file.get()) != 0) return failure(errno);
  text.erase(text.find_last_not_of(" \t\r\n") + 1);
  return text;
}

result<s3_credentials> checked_credentials(s3_credentials given) {
  for (const auto* text : {&given.access_key, &given.secret_key, &given.session_token})
    if (std::ranges::any_of(*text, [](unsigned char c) { return c < ' ' || c == 0x7f; }))
      return bad_credentials("a key or the session token has a control character");
  return given;
}

std::string aws_profile::value(const std::string& name) const {
  const auto found = values.find(name);
  return found == values.end() ? "" : without_quotes(found->second);
}

bool aws_profile::has_keys() const {
  return !value("aws_access_key_id").empty() || !value("export aws_access_key_id").empty();
}

result<s3_credentials> aws_profile::keys() const {
  const std::string start = value("aws_access_key_id").empty() ? "export " : "";
  for (const std::string needed : {"aws_access_key_id", "aws_secret_access_key"})
    if (value(start + needed).empty()) return bad_credentials("it lacks a line " + needed + " = KEY");
  return checked_credentials({value(start + "aws_access_key_id"), value(start + "aws_secret_access_key"),
                              value(start + "aws_session_token")});
}

result<aws_profiles> parse_aws_profiles(std::string_view text) {
  aws_profiles profiles;
  std::string profile = "default";
  size_t number = 0;
  if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);
  for (const auto& raw : split_at(text, '\n')) {
    ++number;
    const auto line = without_blanks(raw);
    if (line.empty() || line.starts_with('#') || line.starts_with(';')) continue;
    if (const auto end = line.rfind(']'); line.starts_with('[') && end != line.npos) {
      profile = without_blanks(line.substr(1, end - 1));
      profiles.try_emplace(profile);
    } else if (const auto equals = line.find('='); equals != line.npos) {
      profiles[profile].values[lower_case(without_blanks(line.substr(0, equals)))] =
          without_blanks(line.substr(equals + 1));
    } else {
      return bad_credentials(joined("line ", number, " must be like aws_access_key_id = KEY, or [default]"));
    }
  }
  return profiles;
}

result<aws_profile> default_aws_profile(const aws_profiles& profiles) {
  if (profiles.empty()) return aws_profile{};
  const auto found = profiles.size() == 1 ? profiles.begin() : profiles.find("default");
  if (found == profiles.end())
    return bad_credentials(
        "it has several profiles; name one of them [default], or choose one with bucket-profile");
  return found->second;
}

result<aws_profiles> read_named_aws_profiles(const std::string& file) {
  aws_profiles out;
  if (!file.empty()) {
    PESSOA_CHECK(add_named_profiles(file, "the file of bucket-credentials", true, out));
    return out;
  }
  const auto home = aws_variable("HOME");
  for (const auto& [variable, usual] :
       {std::pair{"AWS_CONFIG_FILE", "config"}, std::pair{"AWS_SHARED_CREDENTIALS_FILE", "credentials"}}) {
    if (const auto path = aws_variable(variable); !path.empty())
      PESSOA_CHECK(add_named_profiles(path, joined("the file of ", variable), false, out));
    else if (!home.empty())
      PESSOA_CHECK(add_named_profiles(joined(home, "/.aws/", usual), joined("~/.aws/", usual), false, out));
  }
  return out;
}

} // namespace pessoa
