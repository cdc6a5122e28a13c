using System.Reflection;

namespace Graft.Cli;

/// <summary>The version of this graft build.</summary>
internal static class GraftVersion
{
    // Enough hex digits for an abbreviated commit hash to stay unique.
    private const int CommitLength = 12;

    // The build appends the commit after a plus sign.
    private static readonly string[] Parts = typeof(GraftVersion)
        .Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()
        ?.InformationalVersion.Split('+')
        ?? ["unknown"];

    /// <summary>The release version.</summary>
    internal static string Text => Parts[0];

    /// <summary>The commit that this build is from, or empty for a build outside a Git clone.</summary>
    internal static string Commit { get; } =
        Parts is [_, { Length: >= CommitLength } commit] ? commit[..CommitLength] : "";
}
