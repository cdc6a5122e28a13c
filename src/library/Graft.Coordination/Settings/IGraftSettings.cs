namespace Graft.Coordination;

/// <summary>Modifies the settings that all nodes share. Read them like any other configuration.</summary>
/// <remarks>
/// <c>IOptionsMonitor</c> and <c>IOptionsSnapshot</c> see a change on every node shortly afterward. A write that had no
/// effect throws <see cref="RejectedException"/>, and a write whose outcome is unknown throws
/// <see cref="UnknownOutcomeException"/>.
/// </remarks>
public interface IGraftSettings
{
    /// <summary>Sets one value.</summary>
    /// <param name="key">The configuration key, such as <c>Mail:Host</c>. Keys are case-insensitive.</param>
    /// <param name="value">The value.</param>
    /// <param name="cancellation">Cancels the wait, but not the write.</param>
    ValueTask SetAsync(string key, string? value, CancellationToken cancellation = default);

    /// <summary>Sets several values atomically.</summary>
    /// <param name="values">At most 1,000 values, by key.</param>
    /// <param name="cancellation">Cancels the wait, but not the write.</param>
    ValueTask SetAsync(IReadOnlyDictionary<string, string?> values, CancellationToken cancellation = default);

    /// <summary>Removes a value, so that the value from an earlier configuration source applies again.</summary>
    /// <param name="key">The configuration key.</param>
    /// <param name="cancellation">Cancels the wait, but not the write.</param>
    /// <returns>Whether the value existed.</returns>
    ValueTask<bool> RemoveAsync(string key, CancellationToken cancellation = default);
}
