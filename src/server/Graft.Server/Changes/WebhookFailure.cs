namespace Graft.Server;

/// <summary>A failed attempt to deliver a message.</summary>
/// <param name="Reason">The reason, without the URL or any text from the receiver.</param>
/// <param name="IsFinal">Whether the receiver wants no more messages.</param>
/// <param name="RetryAfter">The delay that the receiver asked for.</param>
internal sealed record WebhookFailure(string Reason, bool IsFinal = false, TimeSpan RetryAfter = default)
{
    /// <summary>Whether the receiver refused to process the message because of its size (status 413).</summary>
    internal bool IsTooLarge { get; init; }
}
