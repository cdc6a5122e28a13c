using System.CommandLine;
using System.Globalization;
using Graft.Consensus;

namespace Graft.Cli;

/// <summary>An option whose value is a group ID.</summary>
internal class GroupOption : Option<string?>
{
    internal GroupOption()
        : this("--group", "The entry's Raft group, such as 101 or g101 (default 1)") { }

    internal GroupOption(string name, string description)
        : base(name) => (Description, HelpName) = (description, "id");

    /// <summary>Returns the group, or null if the option wasn't specified.</summary>
    /// <exception cref="FailureException">The value is not a group ID.</exception>
    internal virtual GroupId? Read(Invocation run) =>
        run.Typed.GetValue(this) is not { } text ? null
        : Name == "--group" && run.DatabaseFlag is not null
            ? throw Failure.Usage("--group can't be used with --database")
        : ulong.TryParse(
            text.AsSpan(text.StartsWith('g') ? 1 : 0),
            NumberStyles.None,
            CultureInfo.InvariantCulture,
            out ulong id
        )
            ? new GroupId(id)
        : throw Failure.Usage($"{Name}: expected a group ID such as 101 or g101, found '{text}'");
}
