using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;

namespace Graft.EntityFrameworkCore;

/// <summary>Creates the batches for <c>SaveChanges</c>.</summary>
internal sealed class GraftBatchFactory(
    ModificationCommandBatchFactoryDependencies dependencies,
    RelationalCommandBuilderDependencies commandDependencies,
    IDbContextOptions options
) : IModificationCommandBatchFactory
{
    // The default is large, because a save that exceeds one batch needs a transaction, whose statements are executed
    // again at commit.
    private readonly int _sizeMax = options.FindExtension<GraftOptionsExtension>()?.MaxBatchSize ?? 10_000;

    // An application that disables automatic transactions expects each row to be saved independently.
    public ModificationCommandBatch Create() =>
        new GraftBatch(
            dependencies,
            commandDependencies,
            dependencies.CurrentContext.Context.Database.AutoTransactionBehavior == AutoTransactionBehavior.Never
                ? 1
                : _sizeMax
        );
}
