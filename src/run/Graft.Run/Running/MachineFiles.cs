using Graft.Consensus;
using Graft.Network;

namespace Graft.Run;

/// <summary>One machine's report on the application's databases and directories.</summary>
/// <param name="Address">The machine's address, for messages.</param>
/// <param name="Node">The machine's node.</param>
/// <param name="Vitals">The report, or null if the machine didn't respond.</param>
internal sealed record MachineFiles(string Address, NodeId Node, NodeVitals? Vitals)
{
    private static readonly Fact Adopt = new("adopt");

    /// <summary>Whether the machine's node was started with <c>--adopt</c>.</summary>
    internal bool Adopts => Adopt.Text(Vitals) is not null;

    /// <summary>Whether the machine has a named database, or a SQLite file in a new directory.</summary>
    internal bool HasAnyDatabase =>
        Vitals is { } vitals
        && (
            vitals.ProgramDatabases.Split('/').Any(static each => each.StartsWith('+'))
            || vitals.ProgramRoots.Split('/').Any(static each => each.StartsWith('*'))
        );

    /// <summary>Whether the machine has responded and is ready to run the application.</summary>
    internal bool HasResponded => Vitals?.HasProgramFile is not null;

    internal long LastRun => Vitals?.ProgramLastRun ?? 0;

    /// <summary>
    /// Formats <see cref="NodeVitals.ProgramDatabases"/> or <see cref="NodeVitals.ProgramRoots"/>. The separator is a
    /// slash, which can't occur in a file name.
    /// </summary>
    /// <param name="files">The databases or directories.</param>
    /// <param name="withDatabase">The new directories that contain a SQLite file.</param>
    internal static string Format(
        IEnumerable<(string Name, bool HasContents)> files,
        IEnumerable<string>? withDatabase = null
    ) =>
        string.Join(
            '/',
            files
                .Select(static file => (file.HasContents ? '+' : '-') + file.Name)
                .Concat((withDatabase ?? []).Select(static name => '*' + name))
        );

    /// <summary>Sets <see cref="Adopts"/> in a report.</summary>
    internal static NodeVitals WithAdopt(NodeVitals vitals, bool adopts) => Adopt.Set(vitals, adopts ? "true" : null);

    /// <summary>Whether the machine's copy of a new directory contains a SQLite file.</summary>
    internal bool HasDatabaseIn(string directory) => Reports('*', directory);

    /// <summary>
    /// Whether the machine's node was started with <c>--database</c> or <c>--files</c> for this name.
    /// </summary>
    internal bool Names(string database) => Reports('+', database) || Reports('-', database);

    /// <summary>Whether the machine has a non-empty file or directory with this name.</summary>
    internal bool Has(string database) => Reports('+', database);

    /// <inheritdoc cref="DatabaseInventory.Read"/>
    internal DatabaseInventory? InventoryOf(string name) => DatabaseInventory.Read(Vitals, name);

    private bool Reports(char state, string database) =>
        Vitals is { } vitals
        && $"{vitals.ProgramDatabases}/{vitals.ProgramRoots}"
            .Split('/')
            .Contains(state + database, StringComparer.Ordinal);
}
