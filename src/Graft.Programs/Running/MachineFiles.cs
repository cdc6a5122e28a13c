using Graft.Consensus;
using Graft.Network;

namespace Graft.Programs;

/// <summary>One machine's report on the application's database files.</summary>
/// <param name="Address">The machine's address, for messages.</param>
/// <param name="Node">The machine's node.</param>
/// <param name="Vitals">The report, or null if the machine didn't respond.</param>
internal sealed record MachineFiles(string Address, NodeId Node, NodeVitals? Vitals)
{
    /// <summary>Whether the machine has responded and is ready to run the application.</summary>
    internal bool HasResponded => Vitals?.HasProgramFile is not null;

    /// <summary>Whether the machine runs version 0.2.0, which reports only whether any database file exists.</summary>
    internal bool IsOldVersion => HasResponded && Vitals!.ProgramDatabases.Length == 0;

    internal long LastRun => Vitals?.ProgramLastRun ?? 0;

    /// <summary>
    /// Formats <see cref="NodeVitals.ProgramDatabases"/>. The separator is a slash, which can't occur in a file name.
    /// </summary>
    internal static string Format(IEnumerable<ProgramDatabase> databases) =>
        string.Join('/', databases.Select(static database => (database.Exists ? '+' : '-') + database.Name));

    /// <summary>Whether the machine's node was started with <c>--database</c> for this name.</summary>
    internal bool Names(string database) => Reports('+', database) || Reports('-', database);

    /// <summary>Whether the machine has a non-empty file for this database.</summary>
    internal bool Has(string database) => IsOldVersion ? Vitals!.HasProgramFile == true : Reports('+', database);

    private bool Reports(char state, string database) =>
        Vitals is { } vitals && vitals.ProgramDatabases.Split('/').Contains(state + database, StringComparer.Ordinal);
}
