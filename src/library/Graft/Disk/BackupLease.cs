namespace Graft;

/// <summary>The disk space of a backup's temporary copy, which the node takes back if writes need it.</summary>
internal sealed class BackupLease(DiskLedger ledger, long bytes, CancellationToken cancellation) : IDisposable
{
    private readonly CancellationTokenSource _ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
    private volatile bool _isRevoked;

    internal long Bytes => bytes;

    internal bool IsRevoked => _isRevoked;

    /// <summary>Canceled by the backup's caller, or when the lease is revoked.</summary>
    internal CancellationToken Token => _ended.Token;

    public void Dispose()
    {
        ledger.Release(this);
        _ended.Dispose();
    }

    internal void Revoke()
    {
        _isRevoked = true;
        try
        {
            _ended.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // The backup has just ended.
        }
    }
}
