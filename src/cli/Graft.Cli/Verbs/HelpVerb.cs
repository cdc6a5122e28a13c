using System.CommandLine;
using System.CommandLine.Completions;

namespace Graft.Cli;

/// <summary><c>graft help</c>.</summary>
internal static class HelpVerb
{
    internal static GraftVerb Build(RootCommand root, Terminal terminal)
    {
        var words = new Argument<string[]>("command")
        {
            Description = "A command, a topic (\"graft help topics\" lists them), or words to search for",
            Arity = ArgumentArity.ZeroOrMore,
        };
        words.CompletionSources.Add(_ =>
            [
                .. root
                    .Subcommands.Select(each => each.Name)
                    .Concat(HelpTopics.Names)
                    .Select(name => new CompletionItem(name)),
            ]
        );
        var verb = new GraftVerb("help", "Show help for a command or topic", VerbGroup.Additional)
        {
            Arguments = { words },
            Examples = ["graft help query", "graft help exit-codes", "graft help authentication required"],
        };
        verb.SetAction(parsed => terminal.Out.Write(Find(root, parsed.GetValue(words) ?? [])));
        return verb;
    }

    internal static string Find(RootCommand root, string[] words)
    {
        if (words is [var topic] && HelpTopics.Find(topic) is { } text)
        {
            return text;
        }

        Command command = root;
        var parents = new List<Command>();
        foreach (string word in words)
        {
            Command? next = command.Subcommands.FirstOrDefault(each =>
                each.Name == word || each.Aliases.Contains(word)
            );
            if (next is null)
            {
                string all = string.Join(' ', words);
                if (HelpTopics.FindNamed(all) is { } named)
                {
                    return named;
                }

                string[] near = Suggestions.For(
                    all,
                    command.Subcommands.Select(each => each.Name).Concat(HelpTopics.Names)
                );
                return
                    near.Length == 0
                    && (HelpTopics.Search(all) ?? HelpTopics.Search(all.Replace('-', ' '))) is { } matches
                    ? matches
                    : throw new FailureException(
                        new Failure(FailureCode.Usage, $"no help found for '{all}'")
                        {
                            Facts = near.Length > 0 ? [$"did you mean: {string.Join(", ", near)}"] : [],
                            Hints = [near.Length > 0 ? "graft help" : "graft help topics"],
                        }
                    );
            }

            if (command is not RootCommand)
            {
                parents.Add(command);
            }

            command = next;
        }

        return HelpText.Of(command, parents);
    }
}
