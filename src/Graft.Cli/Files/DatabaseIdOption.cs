using System.CommandLine;
using System.Globalization;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary><c>--database-id</c>: selects one creation of a named database.</summary>
internal sealed class DatabaseIdOption : Option<string?>
{
    internal DatabaseIdOption(string description)
        : base("--database-id") => (Description, HelpName) = (description, "id");

    /// <exception cref="FailureException">The value isn't the ID of a named database.</exception>
    internal GroupId? Read(Invocation run) =>
        run.Typed.GetValue(this) is not { } text ? null
        : ulong.TryParse(text.TrimStart('g'), NumberStyles.None, CultureInfo.InvariantCulture, out ulong id)
        && GroupNames.IsAssigned(new(id))
            ? new GroupId(id)
        : throw Failure.Usage($"{Name}: expected the ID of a named database, found '{text}'");
}
