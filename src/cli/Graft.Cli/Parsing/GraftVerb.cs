using System.CommandLine;

namespace Graft.Cli;

/// <summary>A graft command, with additional help text.</summary>
internal sealed class GraftVerb : Command
{
    /// <param name="name">The command name.</param>
    /// <param name="description">A one-line description, without a trailing period.</param>
    /// <param name="group">The heading under which the top-level help lists the command.</param>
    internal GraftVerb(string name, string description, string group = "")
        : base(name, description) => Group = group;

    internal string Group { get; }

    /// <summary>Example command lines, ready to paste.</summary>
    internal IReadOnlyList<string> Examples { get; init; } = [];

    /// <summary>Additional lines of help text.</summary>
    internal IReadOnlyList<string> Remarks { get; init; } = [];
}
