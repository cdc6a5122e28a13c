using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;

namespace Graft.Data;

/// <summary>A command in a <see cref="GraftBatch"/>, with its own parameters.</summary>
public sealed class GraftBatchCommand : DbBatchCommand
{
    private ChangedRows _changed = new();

    /// <summary>Creates a batch command.</summary>
    /// <param name="commandText">The SQL text.</param>
    public GraftBatchCommand(string? commandText = null) => CommandText = commandText;

    /// <summary>Gets or sets the SQL text, which may contain several statements.</summary>
    [AllowNull]
    public override string CommandText
    {
        get;
        set => field = value ?? "";
    } = "";

    /// <inheritdoc cref="GraftCommand.CommandType"/>
    public override CommandType CommandType
    {
        get => CommandType.Text;
        set
        {
            if (value != CommandType.Text)
            {
                throw new ArgumentException($"The CommandType '{value}' is not supported.", nameof(value));
            }
        }
    }

    /// <summary>
    /// Gets the number of rows that the command changed, counting only the results consumed so far, or −1 for a
    /// read-only command.
    /// </summary>
    public override int RecordsAffected => _changed.Count;

    /// <summary>
    /// Gets or sets the number of rows that the command must change, or null for any number. On a mismatch the whole
    /// batch has no effect, and <see cref="GraftSqlException.RowCountMismatch"/> gives the details. If the command has
    /// several statements, the count applies to the first.
    /// </summary>
    public int? ExpectedRowCount { get; set; }

    /// <summary>Gets the command's parameters.</summary>
    public new GraftParameterCollection Parameters { get; } = new();

    /// <inheritdoc/>
    public override bool CanCreateParameter => true;

    /// <inheritdoc/>
    protected override DbParameterCollection DbParameterCollection => Parameters;

    /// <inheritdoc/>
    public override GraftParameter CreateParameter() => new();

    internal IEnumerable<BoundStatement> Bind(int index)
    {
        _changed = new ChangedRows();
        return BoundStatement.BindAll(
            StatementText.Split(CommandText),
            Parameters,
            [ExpectedRowCount],
            index,
            _changed
        );
    }
}
