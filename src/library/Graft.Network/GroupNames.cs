using System.Diagnostics.CodeAnalysis;
using Graft.Consensus;

namespace Graft;

/// <summary>The names and IDs of named groups (docs/internals/node.md, G9). All replicas must agree on them.</summary>
internal static class GroupNames
{
    /// <summary>The maximum number of names in use at one time.</summary>
    internal const int CountMax = 1000;

    /// <summary>The limit under which the log entries of release 0.5.0 are replayed.</summary>
    internal const int LegacyCountMax = 200;

    internal const int LengthMax = 128;

    /// <summary>Describes the valid names, for error messages.</summary>
    internal const string Syntax = "1 to 128 ASCII letters, digits, '_', '-' and '.', starting with a letter or digit";

    // Far above the IDs that applications count up from 2, and still exact as a JavaScript number.
    private const ulong IdBase = 1UL << 52;
    private const ulong EpochsMax = 4096;

    internal static StringComparer Comparer => StringComparer.OrdinalIgnoreCase;

    /// <summary>Whether a name selects the default group.</summary>
    internal static bool IsDefault([NotNullWhen(false)] string? name) =>
        string.IsNullOrEmpty(name) || Comparer.Equals(name, "default") || Comparer.Equals(name, "main");

    internal static bool IsValid(string name) =>
        name.Length is > 0 and <= LengthMax
        && char.IsAsciiLetterOrDigit(name[0])
        && name.All(static each => char.IsAsciiLetterOrDigit(each) || each is '_' or '-' or '.');

    /// <summary>Whether an ID is in the range from which the cluster assigns IDs to named groups.</summary>
    internal static bool IsAssigned(GroupId id) => id.Value is >= IdBase and < IdBase + (EpochsMax << 32);

    /// <summary>Returns the <see cref="Epoch.Number"/> in which an ID was assigned.</summary>
    internal static uint EpochOf(GroupId id) => (uint)((id.Value - IdBase) >> 32);

    /// <summary>Returns the first ID of an epoch, given its low 32 bits. Release 0.5.0 starts at 1.</summary>
    internal static GroupId FirstIdOf(Epoch epoch, uint start = 1) => new(IdBase + ((ulong)epoch.Number << 32) + start);
}
