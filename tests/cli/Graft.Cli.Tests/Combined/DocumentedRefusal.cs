namespace Graft.Cli.Tests;

/// <summary>The only cases in which <see cref="CombinedTests"/> accepts an error instead of data.</summary>
/// <param name="Code">The exit code.</param>
/// <param name="Text">A part of the message.</param>
internal sealed record DocumentedRefusal(FailureCode Code, string Text)
{
    /// <summary>An undo of a write that a restore followed (docs/operations/undo.md).</summary>
    internal static readonly DocumentedRefusal UndoAcrossRestore = new(FailureCode.Incomplete, "replaced");

    /// <summary>An undo of a write to a virtual table that no trigger maintains (docs/operations/undo.md).</summary>
    internal static readonly DocumentedRefusal UndoOfVirtualTable = new(FailureCode.Incomplete, "virtual table");

    /// <summary>An undo of a write to a <c>vec0</c> table (docs/server/extensions.md).</summary>
    internal static readonly DocumentedRefusal UndoOfExtensionTable = new(
        FailureCode.Incomplete,
        "table of an extension, which undo can't restore"
    );

    /// <summary>An encrypted archive or backup without its key (docs/operations/continuous-backup.md).</summary>
    internal static readonly DocumentedRefusal MissingKey = new(FailureCode.Refused, "--archive-key");

    /// <summary>An import before the dump's extension is enabled (docs/server/extensions.md).</summary>
    internal static readonly DocumentedRefusal MissingExtension = new(FailureCode.Sql, "needs the missing module vec0");
}
