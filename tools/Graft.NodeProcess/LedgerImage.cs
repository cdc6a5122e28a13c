namespace Graft.NodeProcess;

/// <summary>A snapshot of the ledger, small enough to serialize at capture time.</summary>
internal sealed class LedgerImage(byte[] bytes) : IStateImage
{
    public async ValueTask WriteAsync(Stream image, CancellationToken cancellation) =>
        await image.WriteAsync(bytes, cancellation);

    public void Dispose() { }
}
