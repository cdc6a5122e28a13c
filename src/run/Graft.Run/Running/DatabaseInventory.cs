using Graft.Network;

namespace Graft.Run;

/// <summary>The databases that a machine has for one <c>--database</c> or <c>--files</c> at the first start.</summary>
/// <param name="Fingerprints">A hash of each database's name and contents, or null until all were read.</param>
/// <param name="Description">The databases, for the operator, such as <c>app.db (8 KB, modified …)</c>.</param>
internal sealed record DatabaseInventory(IReadOnlyList<string>? Fingerprints, string Description)
{
    /// <summary>The number of fingerprints that fit in a fact, together with the description.</summary>
    internal const int FingerprintsMax = 200;

    private const string Unknown = "?";

    /// <summary>Returns null if the machine hasn't listed its databases, or runs a release that doesn't.</summary>
    internal static DatabaseInventory? Read(NodeVitals? vitals, string name) =>
        FactOf(name).Text(vitals)?.Split(' ', 2) is [var fingerprints, var description]
            ? new DatabaseInventory(
                fingerprints == Unknown ? null : fingerprints.Split(',', StringSplitOptions.RemoveEmptyEntries),
                description
            )
            : null;

    internal NodeVitals AddTo(NodeVitals vitals, string name) =>
        FactOf(name).Set(vitals, $"{(Fingerprints is null ? Unknown : string.Join(',', Fingerprints))} {Description}");

    /// <summary>Whether every database of another machine is known to be identical to one of these.</summary>
    internal bool Includes(DatabaseInventory other) =>
        Fingerprints is not null && other.Fingerprints?.Except(Fingerprints, StringComparer.Ordinal).Any() == false;

    private static Fact FactOf(string name) => new($"initial-databases:{name}");
}
