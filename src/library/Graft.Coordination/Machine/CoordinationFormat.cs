namespace Graft.Coordination;

/// <summary>
/// Marks the encoding of coordination commands and snapshots as stable, because later versions must be able to read
/// existing logs.
/// </summary>
internal static class CoordinationFormat
{
    /// <summary>
    /// The commit that released this encoding. The encoding must not change: new features need a new command kind or
    /// snapshot version. <c>StoredBytesTests</c> enforces this.
    /// </summary>
    internal static string? ReleasedAs => "57ae7eb5";
}
