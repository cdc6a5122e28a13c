using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using System.Text.RegularExpressions;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>
/// Checks that the sessions run against real nodes (tests/Graft.EndToEnd.Tests/Sessions) cover every command and flag,
/// both succeeding and failing.
/// </summary>
public sealed partial class SessionCoverageTests
{
    // A follow command exits on a signal or a closed pipe (141). A check that reports findings has also succeeded.
    private static readonly int[] Successes = [0, (int)FailureCode.Findings, (int)FailureCode.Interrupted, 141];

    private static readonly bool[] Either = [false, true];

    // Exempt from needing a successful run.
    private const string Refusal = "graft configuration set";

    private static readonly RootCommand Root = GraftTree.Build(new Globals(), new TestTerminal().Terminal);

    private static readonly (CommandResult Typed, bool IsJson, bool IsSuccess)[] Runs =
    [
        .. Directory
            .EnumerateFiles(Path.Join(SourceTree.Root, "tests", "Graft.EndToEnd.Tests", "Sessions"), "*.txt")
            .SelectMany(RunsOf),
    ];

    [Fact]
    public void Sessions_cover_success_and_failure_of_every_command_in_text_and_JSON()
    {
        HashSet<(Command, bool, bool)> seen =
        [
            .. Runs.Select(static run => (run.Typed.Command, run.IsJson, run.IsSuccess)),
        ];

        string[] missing =
        [
            .. from command in CommandsBelow(Root)
            from isJson in Either
            from isSuccess in Either
            where !seen.Contains((command, isJson, isSuccess)) && !(isSuccess && PathOf(command) == Refusal)
            select $"{PathOf(command)}{(isJson ? " --json" : "")} {(isSuccess ? "as it works" : "as it fails")}",
        ];

        Assert.True(missing.Length == 0, $"No session has\n{string.Join('\n', missing)}");
    }

    [Fact]
    public void Sessions_cover_success_and_failure_of_every_flag()
    {
        HashSet<(Option, bool)> seen =
        [
            .. Runs.SelectMany(run => FlagsOf(run.Typed).Select(flag => (flag, run.IsSuccess))),
        ];

        string[] missing =
        [
            .. from owner in CommandsBelow(Root).Append(Root)
            from flag in owner.Options
            where !flag.Hidden
            from isSuccess in Either
            where !seen.Contains((flag, isSuccess)) && !(flag.Name is "--help" or "--version")
            select $"{PathOf(owner)} {flag.Name} {(isSuccess ? "as it works" : "as it fails")}",
        ];

        Assert.True(missing.Length == 0, $"No session has\n{string.Join('\n', missing.Distinct())}");
    }

    // The exit code appears in brackets after the command's output.
    private static IEnumerable<(CommandResult, bool, bool)> RunsOf(string file)
    {
        string[] commands = Prompt().Split($"\n{File.ReadAllText(file)}");
        foreach (string command in commands.Skip(1))
        {
            string[] lines = command.TrimEnd('\n').Split('\n');
            int code = ExitCode().Match(lines[^1]) is { Success: true } found
                ? int.Parse(found.Groups["code"].Value, CultureInfo.InvariantCulture)
                : 0;
            foreach (Match typed in Typed().Matches(lines[0]))
            {
                ParseResult parsed = Root.Parse([
                    .. Word().Matches(typed.Groups["words"].Value).Select(static word => word.Value.Trim('\'', '"')),
                ]);
                yield return (
                    parsed.CommandResult,
                    Invocation.WantsJson(parsed, new Globals(), new TestTerminal().Terminal)
                        || parsed.Tokens.Any(static token => token.Value is "--json" or "jsonl"),
                    Successes.Contains(code)
                );
            }
        }
    }

    private static IEnumerable<Option> FlagsOf(CommandResult typed) =>
        typed
            .Children.OfType<OptionResult>()
            .Where(static flag => !flag.Implicit)
            .Select(static flag => flag.Option)
            .Concat(typed.Parent is CommandResult parent ? FlagsOf(parent) : []);

    private static IEnumerable<Command> CommandsBelow(Command parent) =>
        parent.Subcommands.SelectMany(static command =>
            CommandsBelow(command).Concat(command.Action is null ? [] : [command])
        );

    private static string PathOf(Command command) =>
        command.Parents.OfType<Command>().FirstOrDefault() is { } parent ? $"{PathOf(parent)} {command.Name}" : "graft";

    [GeneratedRegex(@"\n\$ ", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Prompt();

    [GeneratedRegex(@"^\[(?<code>[0-9]+)\]$", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex ExitCode();

    // Matches up to the next shell operator.
    [GeneratedRegex(
        @"(^|[ (])graft (?<words>([^|;&<>""']|""[^""]*""|'[^']*')*)",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 10_000
    )]
    private static partial Regex Typed();

    [GeneratedRegex(@"(""[^""]*""|'[^']*'|[^ ""'])+", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Word();
}
