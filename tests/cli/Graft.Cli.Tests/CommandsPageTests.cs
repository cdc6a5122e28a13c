using System.CommandLine;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Checks that the command reference matches the parser's command tree.</summary>
/// <remarks>
/// Regenerate the page with <c>GRAFT_REWRITE=1 ./test --filter-class '*CommandsPageTests'</c>, then review the diff.
/// </remarks>
public sealed class CommandsPageTests
{
    private static readonly RootCommand Root = GraftTree.Build(new Globals(), new TestTerminal().Terminal);

    /// <summary>Flags that are explained at the top of the page.</summary>
    private static readonly string[] Known = ["--dry-run", "--yes"];

    /// <summary>The first command under which each flag appeared with a given description.</summary>
    private readonly Dictionary<(string Name, string Description), string> _explained = [];

    [Fact]
    public void The_command_reference_is_up_to_date()
    {
        string page = string.Join(
            "\n",
            [
                "# Commands",
                "",
                "This page is the reference for the `graft` command, with the same text as `graft help COMMAND`.",
                "`graft help TOPIC` prints other pages of this manual, and `graft help topics` lists the topics.",
                "",
                .. VerbGroup.All.SelectMany(GroupList),
                "## For every command",
                "",
                .. List(Rows(Root)),
                "",
                "If a command supports `--dry-run`, that flag prints the planned changes without applying them. `-y`",
                "or `--yes` skips the confirmation prompt.",
                "",
                "You can also set many flags with [an environment variable or a configuration file](environment.md).",
                "Results go to standard output, and all other messages go to standard error. The",
                "[exit code](exit-codes.md) reports the command's outcome.",
                "",
                .. VerbGroup.All.SelectMany(Verbs).SelectMany(verb => Section(verb, verb.Name, "##")),
            ]
        );
        string path = Path.Combine(SourceTree.Root, "docs", "reference", "commands.md");
        if (
            Environment.GetEnvironmentVariable("GRAFT_REWRITE") == "1"
            && (!File.Exists(path) || File.ReadAllText(path) != page)
        )
        {
            // Fail, so that a rewrite cannot be mistaken for a passing run.
            File.WriteAllText(path, page);
            Assert.Fail("The page was rewritten.");
        }

        Assert.Equal(page, File.ReadAllText(path), ignoreLineEndingDifferences: true);
    }

    [Fact]
    public void The_election_timeout_option_gives_the_default_of_graft_run()
    {
        Command run = Root.Subcommands.Single(static verb => verb.Name == "run");

        Option option = run.Options.Single(static each => each.Name == "--election-timeout");

        Assert.Contains("default 3s for graft run", option.Description, StringComparison.Ordinal);
    }

    private static IEnumerable<GraftVerb> Verbs(string group) =>
        Root.Subcommands.OfType<GraftVerb>().Where(verb => verb.Group == group);

    private static IEnumerable<string> GroupList(string group) =>
        [
            $"**{group.Replace(" commands", "", StringComparison.Ordinal)}:** "
                + $"{string.Join(" · ", Verbs(group).Select(static verb => $"[{verb.Name}](#{verb.Name})"))}",
            "",
        ];

    private IEnumerable<string> Section(Command command, string path, string heading)
    {
        yield return $"{heading} {path}";
        yield return "";
        yield return $"{Text(command.Description!)}.";
        yield return "";
        if (command is GraftVerb { Remarks.Count: > 0 } explained)
        {
            yield return Text(string.Join(' ', explained.Remarks));
            yield return "";
        }

        if (command is GraftVerb { Examples.Count: > 0 } shown)
        {
            // In an example, the text after a run of spaces is a comment.
            yield return "```sh\n"
                + string.Join(
                    '\n',
                    shown.Examples.Select(static example => example.Replace("     ", "   # ", StringComparison.Ordinal))
                )
                + "\n```\n";
        }

        (string, string)[] rows =
        [
            .. command.Arguments.Select(static argument => (NameOf(argument), argument.Description!)),
            .. Rows(command).Where(row => _explained.TryAdd(row, path)),
        ];
        string[] lines = [.. List(rows), .. Again(command, path)];
        foreach (string line in lines)
        {
            yield return line;
        }

        if (lines.Length > 0)
        {
            yield return "";
        }

        foreach (string line in command.Subcommands.SelectMany(each => Section(each, $"{path} {each.Name}", "###")))
        {
            yield return line;
        }
    }

    // Lists flags that were explained earlier by name only, with a link to the explanation.
    private IEnumerable<string> Again(Command command, string path)
    {
        IEnumerable<(string Name, string Description)> before = Rows(command).Where(row => _explained[row] != path);
        foreach (IGrouping<string, string> place in before.GroupBy(row => _explained[row], static row => row.Name))
        {
            yield return $"- {string.Join(", ", place)}: same as for [{place.Key}](#{place.Key.Replace(' ', '-')})";
        }

        string[] known =
        [
            .. Known.Intersect(Shown(command).Select(static option => option.Name)).Select(static name => $"`{name}`"),
        ];
        if (known.Length > 0)
        {
            yield return $"- {string.Join(", ", known)}";
        }
    }

    private static IEnumerable<Option> Shown(Command command) => command.Options.Where(static option => !option.Hidden);

    private static string NameOf(Argument argument) =>
        argument.Arity.MinimumNumberOfValues > 0 ? $"`<{argument.Name}>`" : $"`[{argument.Name}]`";

    private static IEnumerable<(string Name, string Description)> Rows(Command command) =>
        Shown(command).Where(static option => !Known.Contains(option.Name)).Select(RowOf);

    private static (string Name, string Description) RowOf(Option option)
    {
        string names = string.Join(
            ", ",
            option
                .Aliases.Where(static alias => alias.Length == 2)
                .Append(option.Name)
                .Select(static name => $"`{name}`")
        );
        return (option.HelpName is { } value ? $"{names} `{value}`" : names, option.Description!);
    }

    private static IEnumerable<string> List(IEnumerable<(string Name, string Description)> rows) =>
        rows.Select(static row => $"- {row.Name}: {Text(row.Description)}");

    // Escapes characters that Markdown would read as a tag, a cell boundary or emphasis.
    private static string Text(string plain) =>
        plain
            .Replace("<", "\\<", StringComparison.Ordinal)
            .Replace("|", "\\|", StringComparison.Ordinal)
            .Replace("*", "\\*", StringComparison.Ordinal);
}
