namespace Graft.Network;

/// <summary>An inclusive range of supported protocol versions.</summary>
/// <param name="Min">The oldest version.</param>
/// <param name="Max">The newest version.</param>
public readonly record struct VersionRange(ushort Min, ushort Max)
{
    /// <summary>Gets the versions that this build supports.</summary>
    public static VersionRange Spoken => new(1, 1);

    /// <summary>Returns the newest version in both ranges, or null if they do not overlap.</summary>
    public ushort? NewestInCommon(VersionRange other)
    {
        ushort newest = Math.Min(Max, other.Max);
        return newest >= Min && newest >= other.Min ? newest : null;
    }

    public override string ToString() => $"{Min} to {Max}";
}
