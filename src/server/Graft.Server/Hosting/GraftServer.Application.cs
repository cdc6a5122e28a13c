using Graft.Archive;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// <content>The differences between a node of <c>graft run</c> and one of <c>graft start</c>.</content>
/// </summary>
public sealed partial class GraftServer
{
    // Under graft run, the node's own database has only accounts and settings, so its log isn't archived.
    private ArchivedData ArchivedDataOf(ServerDependencies seams) =>
        seams.Parts.Application is { } application
            ? new ArchivedData(application.GroupId, () => application.Group)
            {
                Check = seams.Router is { } router
                    ? new ApplicationCheck(router.FindDamageAsync, LogArchive, TimeProvider.System)
                    : null,
                Metadata = new MetadataSource(
                    () => seams.Machine() is SqliteStateMachine machine ? ClusterMetadata.Of(machine) : null,
                    async cancellation =>
                    {
                        GraftGroup group = _node!.Group();
                        return (group.Members.Epoch, (await group.WaitAsync(cancellation: cancellation)).Applied);
                    }
                ),
                IsIncomplete = () => application.IsIncomplete,
                FindStart = () => application.CompleteSince,
                HasOtherTables = cancellation =>
                    seams.Router?.HasOwnTablesAsync(ReadConsistency.Local, default, cancellation) ?? new(false),
            }
            : new ArchivedData(GraftNode.DefaultGroup, () => _node?.Group())
            {
                ChangesLibrary = seams.ChangesLibrary,
                FindDamage = seams.FindDamage,
                Databases = seams.Databases,
            };
}
