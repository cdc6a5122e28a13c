using Graft.Consensus;

namespace Graft.Cli;

/// <summary><c>--database-id</c>: selects one creation of a named database.</summary>
internal sealed class DatabaseIdOption(string description) : GroupOption("--database-id", description)
{
    internal override GroupId? Read(Invocation run) =>
        base.Read(run) is not { } id ? null
        : GroupNames.IsAssigned(id) ? id
        : throw Failure.Usage($"{Name}: expected the ID of a named database, found '{id.Value}'");
}
