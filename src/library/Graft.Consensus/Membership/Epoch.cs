using System.Globalization;

namespace Graft.Consensus;

/// <summary>Identifies the latest recovery of a cluster from quorum loss (docs/internals/recovery.md).</summary>
/// <remarks>
/// The upper 32 bits are a counter that starts at 1. The lower 32 bits are random for each recovery, and zero before
/// the first. Two independent recoveries of one cluster, from different survivors, therefore have the same number but
/// different epochs.
/// </remarks>
/// <param name="Value">The stored and transmitted value; zero if unknown.</param>
public readonly record struct Epoch(ulong Value)
{
    /// <summary>The epoch of a node that has no configuration.</summary>
    public static Epoch None => default;

    /// <summary>The epoch of a cluster that has never been recovered.</summary>
    public static Epoch First => new(1UL << 32);

    /// <summary>The number of recoveries, plus one.</summary>
    public uint Number => (uint)(Value >> 32);

    /// <summary>Returns the epoch that follows this one after a recovery.</summary>
    /// <param name="drawn">A random value that distinguishes this recovery from others.</param>
    public Epoch Next(ulong drawn) => new(((Number + 1UL) << 32) | (uint)(drawn & uint.MaxValue));

    /// <summary>
    /// Whether a cluster of this epoch must reject a node of epoch <paramref name="other"/>, because that epoch is
    /// earlier or belongs to a different recovery.
    /// </summary>
    public bool Excludes(Epoch other) => this != None && other != None && this != other && other.Number <= Number;

    public override string ToString() =>
        Value == 0 ? "none" : string.Create(CultureInfo.InvariantCulture, $"{Number}-{Value & uint.MaxValue:x8}");
}
