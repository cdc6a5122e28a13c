using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Migrations.Operations;
using Microsoft.EntityFrameworkCore.Storage;

namespace Graft.EntityFrameworkCore;

/// <summary>
/// Rewrites migration operations to use ALTER TABLE where the SQLite generator would rebuild the table. The cluster's
/// SQLite can add and drop CHECK and NOT NULL constraints (since 3.53, https://sqlite.org/lang_altertable.html), drop
/// columns (since 3.35), and add a column with a reference. A rebuild copies a large table in one long write that
/// blocks all others, and loses indexes and triggers that are not in the model.
/// </summary>
/// <param name="dependencies">The generator dependencies.</param>
/// <param name="model">The migration's target model.</param>
internal sealed class TableAlteration(MigrationsSqlGeneratorDependencies dependencies, IModel? model)
{
    /// <summary>The annotation that holds the foreign key to add along with a new column.</summary>
    internal const string Reference = "Graft:Reference";

    /// <summary>
    /// Returns equivalent operations that alter tables in place. If any operation requires a rebuild, all are returned
    /// unchanged, because a rebuild creates the table from the model with every change included.
    /// </summary>
    /// <param name="operations">The migration's operations.</param>
    internal IReadOnlyList<MigrationOperation> Rewrite(IReadOnlyList<MigrationOperation> operations)
    {
        if (HasSqlAfterChange(operations))
        {
            return operations;
        }

        List<MigrationOperation> rewritten = [];
        bool hasValueForKey = false;
        foreach (MigrationOperation operation in operations)
        {
            switch (operation)
            {
                case AddCheckConstraintOperation added:
                    rewritten.Add(Alter(added.Table, $"ADD CONSTRAINT {Delimit(added.Name)} CHECK ({added.Sql})"));
                    break;
                case DropCheckConstraintOperation dropped:
                    rewritten.Add(Alter(dropped.Table, $"DROP CONSTRAINT {Delimit(dropped.Name)}"));
                    break;
                case AlterColumnOperation altered when ChangesNullabilityAlone(altered):
                    rewritten.AddRange(AlterNullability(altered));
                    break;
                case AddForeignKeyOperation key when FindNewColumn(key, operations) is { } column:
                    column[Reference] = key;
                    hasValueForKey |= column.DefaultValue is not null;
                    break;
                case DropColumnOperation dropped when IsDroppedAlone(dropped, operations):
                    rewritten.Add(Alter(dropped.Table, $"DROP COLUMN {Delimit(dropped.Name)}"));
                    break;
                case AddForeignKeyOperation key
                    when operations.OfType<CreateTableOperation>().Any(created => created.Name == key.Table):
                    rewritten.Add(key);
                    break;
                case AddColumnOperation { Comment: not null } or AlterColumnOperation or DropColumnOperation:
                case AddForeignKeyOperation or AddPrimaryKeyOperation or AddUniqueConstraintOperation:
                case DropForeignKeyOperation or DropPrimaryKeyOperation or DropUniqueConstraintOperation:
                case AlterTableOperation:
                    return operations;
                default:
                    rewritten.Add(operation);
                    break;
            }
        }

        // While foreign keys are enforced, SQLite adds a column with a reference only if the column is NULL in every
        // row.
        return hasValueForKey ? [Switch(ForeignKeySwitch.Off), .. rewritten, Switch(ForeignKeySwitch.On)] : rewritten;
    }

    // The SQLite generator rebuilds tables last. An application's SQL may rely on that order to read a column that was
    // dropped earlier in the migration, or to fill a column that becomes NOT NULL.
    private static bool HasSqlAfterChange(IReadOnlyList<MigrationOperation> operations) =>
        operations
            .SkipWhile(static each =>
                each is not (AddCheckConstraintOperation or AlterColumnOperation or DropColumnOperation)
            )
            .Any(static each => each is SqlOperation);

    private static SqlOperation Switch(string pragma) => new() { Sql = pragma, SuppressTransaction = true };

    // Use a rebuild if another column of the same table is dropped, added or renamed. A rebuild drops several columns
    // at once, including computed columns that depend on each other, and orders the columns as in the model, which
    // matters if columns are added.
    private static bool IsDroppedAlone(DropColumnOperation dropped, IReadOnlyList<MigrationOperation> operations) =>
        operations.Count(each =>
            each switch
            {
                DropColumnOperation other => other.Table == dropped.Table,
                AddColumnOperation other => other.Table == dropped.Table,
                RenameColumnOperation other => other.Table == dropped.Table,
                _ => false,
            }
        ) == 1;

    private static AddColumnOperation? FindNewColumn(
        AddForeignKeyOperation key,
        IReadOnlyList<MigrationOperation> operations
    ) =>
        operations
            .OfType<AddColumnOperation>()
            .FirstOrDefault(column =>
                column.Table == key.Table
                && key.Columns is [var only]
                && column.Name == only
                && column is { DefaultValueSql: null, ComputedColumnSql: null }
                && (column.IsNullable || column.DefaultValue is not null)
            );

    private static bool HasSameAnnotations(IAnnotatable first, IAnnotatable second) =>
        first
            .GetAnnotations()
            .Select(static each => (each.Name, each.Value))
            .ToHashSet()
            .SetEquals(second.GetAnnotations().Select(static each => (each.Name, each.Value)));

    private bool ChangesNullabilityAlone(AlterColumnOperation altered)
    {
        ColumnOperation old = altered.OldColumn;
        ITable? table = model?.GetRelationalModel().FindTable(altered.Table, altered.Schema);

        // A default value that is not in the model only backfills existing NULLs and is not kept.
        return table?.FindColumn(altered.Name) is { DefaultValueSql: null, ComputedColumnSql: null } column
            && !column.TryGetDefaultValue(out _)
            && table.PrimaryKey?.Columns.Contains(column) != true
            && altered.IsNullable != old.IsNullable
            && altered.ColumnType is { } type
            && type == old.ColumnType
            && altered.DefaultValueSql is null
            && old is { DefaultValue: null, DefaultValueSql: null, ComputedColumnSql: null }
            && altered.Comment == old.Comment
            && altered.Collation == old.Collation
            && HasSameAnnotations(altered, old);
    }

    private IEnumerable<MigrationOperation> AlterNullability(AlterColumnOperation altered)
    {
        string column = Delimit(altered.Name);
        if (!altered.IsNullable && altered.DefaultValue is { } value)
        {
            IRelationalTypeMappingSource types = dependencies.TypeMappingSource;
            RelationalTypeMapping mapping = types.FindMapping(value.GetType(), altered.ColumnType)
                ?? types.GetMappingForValue(value);
            yield return new SqlOperation
            {
                Sql =
                    $"UPDATE {Delimit(altered.Table)} SET {column} = {mapping.GenerateSqlLiteral(value)} "
                    + $"WHERE {column} IS NULL;",
            };
        }

        yield return Alter(altered.Table, $"ALTER COLUMN {column} {(altered.IsNullable ? "DROP" : "SET")} NOT NULL");
    }

    private SqlOperation Alter(string table, string change) =>
        new() { Sql = $"ALTER TABLE {Delimit(table)} {change};" };

    private string Delimit(string name) => dependencies.SqlGenerationHelper.DelimitIdentifier(name);
}
