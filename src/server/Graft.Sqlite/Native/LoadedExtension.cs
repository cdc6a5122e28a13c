namespace Graft.Sqlite;

/// <summary>An extension that has passed the check at startup. All names are in lower case.</summary>
/// <param name="Label">The name and version.</param>
/// <param name="Code">The native code.</param>
/// <param name="Names">The functions and modules that need no declaration.</param>
internal sealed record LoadedExtension(string Label, ExtensionCode Code, IReadOnlySet<string> Names)
{
    /// <summary>The functions that are excluded unless an administrator declares them.</summary>
    internal required IReadOnlySet<string> Unmarked { get; init; }

    /// <summary>The functions that are always excluded, each with the reason.</summary>
    internal required IReadOnlyDictionary<string, string> ExcludedFunctions { get; init; }

    internal required IReadOnlySet<string> ExcludedModules { get; init; }

    /// <summary>The collations. They are excluded unless the extension <see cref="IsWhole"/>.</summary>
    internal required IReadOnlySet<string> Collations { get; init; }

    internal required ILookup<string, FunctionOverload> Overloads { get; init; }

    /// <summary>
    /// Whether release 0.5.0, which couldn't exclude anything, accepts the extension. It is then loaded without a
    /// filter, so that it computes the same results in every copy of a database. That release didn't notice hooks, or
    /// the replacement of a built-in collation.
    /// </summary>
    internal required bool IsWhole { get; init; }
}
