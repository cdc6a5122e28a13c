using System.CommandLine;
using System.Globalization;
using Graft.Server;

namespace Graft.Cli;

/// <summary>The <c>--leader-priority</c> flag of <c>graft start</c> and <c>graft run</c>.</summary>
internal static class PriorityFlag
{
    internal static readonly Option<string?> Option = new("--leader-priority")
    {
        Description =
            "This node's priority for leadership, from 0 to 1000. A healthy node takes over from a leader with a "
            + "lower priority (default 0)",
        HelpName = "number",
    };

    /// <exception cref="FailureException">The value is not a number in the valid range.</exception>
    internal static void Apply(Invocation run, ServerOptions server)
    {
        if (run.Text(Option, SettingCatalog.LeaderPriority) is not { } text)
        {
            return;
        }

        if (
            !int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int priority)
            || priority > NodeOptions.LeaderPriorityMax
        )
        {
            throw Failure.Usage(
                $"{run.SourceOf(Option, SettingCatalog.LeaderPriority)}: expected a number from 0 to "
                    + $"{NodeOptions.LeaderPriorityMax}, found '{text}'"
            );
        }

        if (priority > 0 && server.JoinAs == MemberKind.Witness)
        {
            throw Failure.Usage(
                $"{run.SourceOf(Option, SettingCatalog.LeaderPriority)}: must be 0 with --witness, because a witness "
                    + "can't become the leader"
            );
        }

        server.ConfigureNode += node => node.LeaderPriority = priority;
    }
}
