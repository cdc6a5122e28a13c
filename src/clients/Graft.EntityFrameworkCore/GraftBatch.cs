using System.Data;
using System.Data.Common;
using Graft.Data;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;

namespace Graft.EntityFrameworkCore;

/// <summary>
/// A batch of row changes saved as one write with a sequence number. The server rolls back the whole batch if a
/// statement fails or changes an unexpected number of rows. The batch therefore needs no transaction, and is applied at
/// most once even if the response is lost.
/// </summary>
internal sealed class GraftBatch(
    ModificationCommandBatchFactoryDependencies dependencies,
    RelationalCommandBuilderDependencies commandDependencies,
    int sizeMax
) : AffectedCountModificationCommandBatch(dependencies, sizeMax)
{
    // A quarter of the maximum size of a write. A larger value is sent in a batch of its own.
    private const long ValueBytesMax = 16 << 20;

    // Per statement: the expected number of changed rows, and the index of the command that the statement belongs to.
    private readonly List<int?> _expected = [];
    private readonly List<int> _owners = [];

    // Commands whose concurrency exception an interceptor has suppressed.
    private readonly HashSet<int> _waived = [];
    private long _valueBytes;
    private (int Statements, long Bytes) _before;

    // A transaction is required if the connection is wrapped, because a wrapper cannot pass on the expected row counts.
    public override bool RequiresTransaction =>
        Dependencies.CurrentContext.Context.Database.GetDbConnection() is not GraftConnection;

    public override void Complete(bool moreBatchesExpected)
    {
        base.Complete(moreBatchesExpected);
        StoreCommand = new RawSqlCommand(
            new SaveCommand(commandDependencies, StoreCommand!.RelationalCommand, _expected),
            StoreCommand.ParameterValues
        );
    }

    public override void Execute(IRelationalConnection connection)
    {
        while (true)
        {
            try
            {
                base.Execute(connection);
                return;
            }
            catch (DbUpdateException failure) when (FindCommand(failure) is { } at)
            {
                RowCountMismatch mismatch = FindMismatch(failure, at);
                ThrowAggregateUpdateConcurrencyException(
                    CreateEmptyReader(connection),
                    at + 1,
                    1,
                    (int)mismatch.Actual
                );
                Waive(at);
            }
        }
    }

    public override async Task ExecuteAsync(
        IRelationalConnection connection,
        CancellationToken cancellationToken = default
    )
    {
        CallerContext.Leave();
        while (true)
        {
            try
            {
                await base.ExecuteAsync(connection, cancellationToken);
                return;
            }
            catch (DbUpdateException failure) when (FindCommand(failure) is { } at)
            {
                RowCountMismatch mismatch = FindMismatch(failure, at);
                await ThrowAggregateUpdateConcurrencyExceptionAsync(
                    CreateEmptyReader(connection),
                    at + 1,
                    1,
                    (int)mismatch.Actual,
                    cancellationToken
                );
                Waive(at);
            }
        }
    }

    protected override void AddCommand(IReadOnlyModificationCommand modificationCommand)
    {
        _before = (_expected.Count, _valueBytes);
        base.AddCommand(modificationCommand);

        int at = ResultSetMappings.Count - 1;
        bool hasResult = ResultSetMappings[at] != ResultSetMapping.NoResults;
        Expect(hasResult ? 1 : null, at);
        if (hasResult && modificationCommand.Table?.IsSqlReturningClauseUsed() != true)
        {
            // Without RETURNING, a SELECT statement follows.
            Expect(null, at);
        }

        foreach (IColumnModification column in modificationCommand.ColumnModifications)
        {
            _valueBytes += column.UseCurrentValueParameter
                ? column.Value switch
                {
                    string text => text.Length,
                    byte[] bytes => bytes.Length,
                    _ => 8,
                }
                : 0;
        }
    }

    protected override bool IsValid() => _valueBytes <= ValueBytesMax;

    protected override void RollbackLastCommand(IReadOnlyModificationCommand modificationCommand)
    {
        base.RollbackLastCommand(modificationCommand);
        _expected.RemoveRange(_before.Statements, _expected.Count - _before.Statements);
        _owners.RemoveRange(_before.Statements, _owners.Count - _before.Statements);
        _valueBytes = _before.Bytes;
    }

    protected override void ThrowAggregateUpdateConcurrencyException(
        RelationalDataReader reader,
        int commandIndex,
        int expectedRowsAffected,
        int rowsAffected
    )
    {
        if (!_waived.Contains(commandIndex - 1))
        {
            base.ThrowAggregateUpdateConcurrencyException(reader, commandIndex, expectedRowsAffected, rowsAffected);
        }
    }

    protected override Task ThrowAggregateUpdateConcurrencyExceptionAsync(
        RelationalDataReader reader,
        int commandIndex,
        int expectedRowsAffected,
        int rowsAffected,
        CancellationToken cancellationToken
    ) =>
        _waived.Contains(commandIndex - 1)
            ? Task.CompletedTask
            : base.ThrowAggregateUpdateConcurrencyExceptionAsync(
                reader,
                commandIndex,
                expectedRowsAffected,
                rowsAffected,
                cancellationToken
            );

    private void Expect(int? rows, int owner)
    {
        _expected.Add(rows);
        _owners.Add(owner);
    }

    private int? FindCommand(DbUpdateException failure) =>
        failure.InnerException is GraftSqlException { StatementIndex: { } at } && at < _owners.Count
            ? _owners[at]
            : null;

    // Any other error is rethrown with the entries of the command that failed.
    private RowCountMismatch FindMismatch(DbUpdateException failure, int command) =>
        ((GraftSqlException)failure.InnerException!).RowCountMismatch
        ?? throw new DbUpdateException(failure.Message, failure.InnerException, ModificationCommands[command].Entries);

    // The application chose to continue without this row. The server rolled back the other rows too, so the batch is
    // resent without this check.
    private void Waive(int command)
    {
        _waived.Add(command);
        for (int statement = 0; statement < _owners.Count; statement++)
        {
            _expected[statement] = _owners[statement] == command ? null : _expected[statement];
        }
    }

    // Concurrency events require the command and its reader. The server returned an error instead of rows, so supply an
    // empty reader.
    private RelationalDataReader CreateEmptyReader(IRelationalConnection connection)
    {
        (DbCommand command, Guid id) = ((SaveCommand)StoreCommand!.RelationalCommand).Last!.Value;
        using var nothing = new DataTable { Locale = System.Globalization.CultureInfo.InvariantCulture };
        var reader = new RelationalDataReader();
        reader.Initialize(connection, command, nothing.CreateDataReader(), id, null);
        return reader;
    }
}
