namespace Graft.Consensus;

/// <summary>
/// Counts the starts of a node, so that messages from before a restart can be distinguished from later ones.
/// </summary>
/// <remarks>
/// The host stores the count on disk and increments it before each start. Zero means "unknown" in
/// <see cref="Message.ToIncarnation"/>, and is never the incarnation of a running node.
/// </remarks>
/// <param name="Value">Starts at 1; zero if unknown.</param>
public readonly record struct Incarnation(uint Value)
{
    /// <summary>The zero value, which means that the incarnation is not yet known.</summary>
    public static Incarnation Unknown => default;

    public static bool operator <(Incarnation left, Incarnation right) => left.Value < right.Value;

    public static bool operator >(Incarnation left, Incarnation right) => left.Value > right.Value;

    public static bool operator <=(Incarnation left, Incarnation right) => left.Value <= right.Value;

    public static bool operator >=(Incarnation left, Incarnation right) => left.Value >= right.Value;

    public override string ToString() => $"i{Value}";
}
