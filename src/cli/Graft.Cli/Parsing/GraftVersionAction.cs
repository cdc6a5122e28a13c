using System.CommandLine;
using System.CommandLine.Invocation;

namespace Graft.Cli;

/// <summary>The action for <c>-v</c>.</summary>
internal sealed class GraftVersionAction(Terminal terminal) : SynchronousCommandLineAction
{
    internal static string Text { get; } =
        GraftVersion.Commit is { Length: > 0 } commit
            ? $"graft version {GraftVersion.Text} (commit {commit})\n"
            : $"graft version {GraftVersion.Text}\n";

    public override int Invoke(ParseResult parseResult)
    {
        terminal.Out.Write(Text);
        return 0;
    }
}
