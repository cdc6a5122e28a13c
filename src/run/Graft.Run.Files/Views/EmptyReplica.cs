using Graft.Consensus;
using Graft.Pages;
using Graft.Storage;

namespace Graft.Run.Files;

/// <summary>The replica of a node without stored state, until the first command or snapshot replaces it.</summary>
/// <remarks>
/// Nothing is durable, so the node keeps its log and replays it after a restart. Every log starts under rules 1, so the
/// snapshot and the digest are those of an empty state under these rules.
/// </remarks>
internal sealed class EmptyReplica : IPageReplica
{
    private readonly NodeRows _rows = new();

    public int Rules => 1;

    public LogIndex Durable => LogIndex.Zero;

    public bool IsDiscarded => false;

    public TreeView View => TreeView.Empty;

    /// <summary>The node's rows as of the last commit.</summary>
    internal IReadOnlyList<StateRow> Rows => _rows.All;

    public IReadOnlyList<StateRow> Open() => [];

    public PageAnswer Apply(ReadOnlyMemory<byte> command, LogIndex index) => throw MustBeReplaced();

    public void Restore(Stream snapshot) => throw MustBeReplaced();

    public bool TryDeferCommit() => false;

    public void Commit(StateCommit commit) => _rows.Apply(commit);

    public void Checkpoint() { }

    public TreeImage Capture() => new Image { Applied = LogIndex.Zero };

    public IStateImage CaptureSnapshot() => new Snapshot();

    public IStateDigest BeginDigest() => StateDigest.Of(StateDigest.Of(CatalogCodec.Encode(default, [])));

    public void Dispose() { }

    public void Destroy() { }

    private static InvalidOperationException MustBeReplaced() => new("An empty replica can't store data.");

    private sealed class Image() : TreeImage(TreeView.Empty)
    {
        internal override IPageSource OpenPages(int storeFile) => throw MustBeReplaced();

        internal override void CopyDatabase(int storeFile, IDiskFile to, CancellationToken cancellation) =>
            throw MustBeReplaced();

        protected override void Close() { }
    }

    private sealed class Snapshot : IStateImage
    {
        public ValueTask WriteAsync(Stream image, CancellationToken cancellation)
        {
            using var writer = new BinaryWriter(image, System.Text.Encoding.UTF8, leaveOpen: true);
            writer.Write(CatalogCodec.SnapshotMagic);
            CatalogCodec.Write(writer, default, []);

            // The terminators of the pages and of the incomplete transactions.
            writer.Write(0L);
            writer.Write(0);
            return default;
        }

        public void Dispose() { }
    }
}
