namespace Graft.Network;

/// <summary>The public IDs of the secrets or certificates that a node presents to its peers, and accepts.</summary>
internal sealed class PeerTrust(IEnumerable<string> presented, IEnumerable<string> accepted)
{
    internal const string Nothing = "-";
    internal const string Anything = "*";

    private readonly string[] _presented = [.. presented];
    private readonly string[] _accepted = [.. accepted];

    /// <summary>Reads the result of <see cref="ToString"/>. Returns null if the text is absent or truncated.</summary>
    internal static PeerTrust? Parse(string? text) =>
        text?.Split(';') is [var own, var others, _, ..] ? new(own.Split(','), others.Split(',')) : null;

    internal bool Accepts(PeerTrust peer) =>
        _accepted.Intersect([Anything, .. peer._presented], StringComparer.Ordinal).Any();

    public override string ToString() => $"{string.Join(',', _presented)};{string.Join(',', _accepted)};";
}
