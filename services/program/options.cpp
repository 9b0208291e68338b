#include "services/program/options.hpp"

#include "schema/topic_config.hpp"
#include "services/program/secret_flags.hpp"
#include "services/program/suggestions.hpp"

#include <CLI/CLI.hpp>

#include <algorithm>

namespace pessoa::program {

namespace {

// CLI11 takes a word such as "[a,b]" for a list, and splits it. It takes "--name=" for "--name", whose value is the next word.
// A zero byte, which no argument can have, hides the end of such a word until it has found its option.
bool needs_word_guard(const std::string& word) {
  return (word.starts_with('[') && word.ends_with(']'))
         || (word.starts_with("--") && word.find('=') == word.size() - 1);
}

std::string without_word_guard(std::string word) {
  if (word.ends_with('\0')) word.pop_back();
  return word;
}

// A flag that takes no value is set by "--name=", as by "--name".
std::string without_flag_guard(const std::string& word) { return word.starts_with('\0') ? "true" : word; }

void remove_word_guards(CLI::App& app) {
  for (auto* option : app.get_options())
    if (option->get_expected_max() == 0)
      option->transform(without_flag_guard);
    else
      option->transform(without_word_guard);
  for (auto* below : app.get_subcommands([](CLI::App*) { return true; }))
    remove_word_guards(*below);
}

void guard_words(std::vector<std::string>& words, CLI::App& root) {
  bool has_guards = false;
  for (auto& word : words) {
    if (!needs_word_guard(word)) continue;
    word.push_back('\0');
    has_guards = true;
  }
  if (has_guards) remove_word_guards(root);
}

// The deepest subcommand that was reached, and how it is called: "pessoa topic create".
std::pair<const CLI::App*, std::string> deepest(const CLI::App& root) {
  const CLI::App* at = &root;
  std::string name = root.get_name();
  while (true) {
    auto below = at->get_subcommands();
    if (below.empty()) return {at, name};
    at = below.back();
    name += " " + at->get_name();
  }
}

std::vector<std::string> flag_names(const CLI::App& app) {
  std::vector<std::string> out;
  for (auto* option : app.get_options()) {
    for (auto& name : option->get_lnames())
      out.push_back("--" + name);
  }
  return out;
}

std::vector<std::string> command_names(const CLI::App& app) {
  std::vector<std::string> out;
  for (auto* sub : app.get_subcommands([](const CLI::App*) { return true; }))
    out.push_back(sub->get_name());
  return out;
}

bool has_begun_program(const CLI::App& app) {
  return std::ranges::any_of(app.get_options(), [](const CLI::Option* option) {
    return option->get_positional() && option->count() > 0 && option->get_description().ends_with("after --");
  });
}

// The error for an unexpected word.
std::string unknown_word(const std::string& word, const CLI::App& app, const std::string& command) {
  if (word.size() > 1 && word.front() == '-') {
    auto name = word.substr(0, word.find('='));
    auto near = suggest(name, flag_names(app));
    // Kafka's tools write verbs as flags: --list, --describe.
    if (name.starts_with("--") && near.empty()) near = suggest(name.substr(2), command_names(app));
    return "unknown flag " + pessoa::quoted(name) + " of '" + command + "'"
           + (has_begun_program(app) ? "; write -- before a program that has flags" : "")
           + (near.empty() ? "" : "; did you mean " + near + "?");
  }
  auto commands = command_names(app);
  if (commands.empty()) return "unexpected argument " + pessoa::quoted(word) + " of '" + command + "'";
  auto near = suggest(word, commands);
  return "unknown command " + pessoa::quoted(word) + " of '" + command + "'"
         + (near.empty() ? "" : "; did you mean " + near + "?");
}

std::string what_is_wrong(const CLI::ParseError& e, const CLI::App& root) {
  auto found = deepest(root);
  auto& app = *found.first;
  auto left = root.remaining(true);
  left.erase(std::remove(left.begin(), left.end(), "--"), left.end());
  bool incomplete = dynamic_cast<const CLI::RequiredError*>(&e) != nullptr;
  bool extra = dynamic_cast<const CLI::ExtrasError*>(&e) != nullptr;
  // A required option may be missing because its name was mistyped.
  bool unknown_flag = !left.empty() && left.front().starts_with("--");
  if (!left.empty() && (extra || (incomplete && (unknown_flag || !command_names(app).empty()))))
    return unknown_word(without_word_guard(left.front()), app, found.second);
  if (incomplete && !command_names(app).empty()) {
    std::string names;
    for (auto& name : command_names(app))
      names += (names.empty() ? "" : ", ") + name;
    return "'" + found.second + "' needs a command: " + names;
  }
  for (auto* option : app.get_options())
    if (incomplete && option->get_required() && option->get_positional() && option->count() == 0)
      return "'" + found.second + "': " + option->get_name(true) + " is required";
  return "'" + found.second + "': " + e.what();
}

// Words that nothing has taken count only in a refused line: otherwise they are for a program that parses them itself.
std::optional<exposed_secret> find_secret_in(const CLI::App& root, bool is_refused) {
  const auto [app, command] = deepest(root);
  for (const auto* at = app; at != nullptr; at = at->get_parent())
    for (const auto* option : at->get_options())
      for (const auto& value : option->results())
        if (auto found = find_exposed_secret(command, option->get_name(), without_word_guard(value)))
          return found;
  if (!is_refused) return std::nullopt;
  for (const auto& word : root.remaining(true))
    if (auto found = find_exposed_secret(command, "", without_word_guard(word))) return found;
  return std::nullopt;
}

// One value per flag: otherwise "-H a=b FILE" would swallow the file.
CLI::Option* repeated(CLI::Option* at) { return at->type_name("")->allow_extra_args(false)->take_all(); }

void hand(const command::take_text& take, const std::string& name, const std::string& text) {
  if (auto taken = take(text); !taken) throw CLI::ValidationError(name, taken.error().message);
}

} // namespace

// -- options ---

void option::required() const { at_->required(); }

option command::add_flag(std::string names, bool& target, std::string about) const {
  return option{*at_->add_flag(std::move(names), target, std::move(about))};
}

option command::add_text(std::string names, std::string& target, std::string about) const {
  return option{*at_->add_option(std::move(names), target, std::move(about))->type_name("")};
}

option command::add_text(std::string names, std::optional<std::string>& target, std::string about) const {
  auto take = [&target](const std::string& text) {
    target = text;
    return result<void>{};
  };
  return add_taken(std::move(names), take, std::move(about));
}

option command::add_texts(std::string names, std::vector<std::string>& target, std::string about) const {
  return option{*repeated(at_->add_option(std::move(names), target, std::move(about)))};
}

option command::add_words(std::string name, std::vector<std::string>& target, std::string about) const {
  return option{*at_->add_option(std::move(name), target, std::move(about))->type_name("")->take_all()};
}

option command::add_taken(std::string names, take_text take, std::string about) const {
  auto each = [take = std::move(take), names](const std::string& text) { hand(take, names, text); };
  return option{*at_->add_option_function<std::string>(names, each, std::move(about))->type_name("")};
}

option command::add_each_taken(std::string names, take_text take, std::string about) const {
  auto all = [take = std::move(take),
              name = names.substr(0, names.find(','))](const std::vector<std::string>& texts) {
    for (auto& text : texts)
      hand(take, name, text);
  };
  return option{
      *repeated(at_->add_option_function<std::vector<std::string>>(std::move(names), all, std::move(about)))};
}

option command::add_flag_with_value(std::string names, take_text take, std::string about) const {
  auto each = [take = std::move(take), names](const std::string& text) { hand(take, names, text); };
  return option{*at_->add_option_function<std::string>(names, each, std::move(about))->type_size(0)};
}

// -- commands ---

command command::add_subcommand(std::string name, std::string about) const {
  bool listed = !about.empty();
  auto* added = at_->add_subcommand(std::move(name), std::move(about));
  if (!listed) added->group("");
  return command{*added};
}
void command::require_subcommand() const { at_->require_subcommand(1); }
void command::footer(std::string text) const { at_->footer(std::move(text)); }
void command::callback(std::function<void()> chosen) const { at_->callback(std::move(chosen)); }
void command::prefix_command() const { at_->prefix_command(); }
void command::no_help_flag() const { at_->set_help_flag(); }
void command::version_flag(std::string name, std::string text) const {
  at_->set_version_flag(std::move(name), std::move(text));
}

bool command::given(const std::string& name) const { return at_->count(name) > 0; }
std::vector<std::string> command::remaining() const {
  auto words = at_->remaining();
  std::ranges::transform(words, words.begin(), without_word_guard);
  return words;
}
const std::string& command::name() const { return at_->get_name(); }

std::vector<command> command::subcommands() const {
  std::vector<command> out;
  for (auto* below : at_->get_subcommands([](CLI::App* app) { return !app->get_group().empty(); }))
    out.emplace_back(*below);
  return out;
}

std::vector<std::string> command::flags() const { return flag_names(*at_); }

// -- the whole line ---

command_tree::command_tree(std::string name, std::string about)
    : root_(std::make_unique<CLI::App>(std::move(about), std::move(name))) {}
command_tree::~command_tree() = default;

command command_tree::root() const { return command{*root_}; }

parsed_line command_tree::parse(const std::vector<std::string>& arguments) {
  using enum parsed_line::outcome;
  // CLI11 takes the arguments from the back.
  std::vector<std::string> reversed{arguments.rbegin(), arguments.rend()};
  guard_words(reversed, *root_);
  parsed_line out;
  try {
    root_->parse(reversed);
  } catch (const CLI::CallForHelp&) {
    out = {help, root_->help(), {}};
  } catch (const CLI::CallForAllHelp&) {
    out = {help, root_->help("", CLI::AppFormatMode::All), {}};
  } catch (const CLI::CallForVersion&) {
    out = {version, {}, {}};
  } catch (const CLI::ParseError& e) {
    out = {refused, what_is_wrong(e, *root_), {}};
  }
  // This replaces any other refusal, which may quote the secret.
  if (auto secret = find_secret_in(*root_, out.what == refused))
    out = {refused, std::move(secret->message), {}, std::move(secret->remedy)};
  out.command = deepest(*root_).second;
  return out;
}

} // namespace pessoa::program
