namespace Graft;

/// <summary>
/// An image whose <see cref="IStateImage.WriteAsync"/> also makes the captured on-disk state durable.
/// </summary>
internal interface IFlushingImage : IStateImage
{
    /// <summary>Called before disposal, once the snapshot that contains the image is durable.</summary>
    void OnSnapshotDurable();
}
