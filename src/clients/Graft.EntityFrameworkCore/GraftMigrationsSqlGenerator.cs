using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Migrations.Operations;
using Microsoft.EntityFrameworkCore.Storage;

namespace Graft.EntityFrameworkCore;

/// <summary>
/// Generates migration SQL like the SQLite generator, but keeps each migration atomic. For many schema changes, the
/// SQLite generator rebuilds the table and disables foreign keys while dropping the old one. SQLite allows that only
/// outside a transaction, which splits the migration into steps. This class moves the pragma to the start instead.
/// </summary>
internal sealed class GraftMigrationsSqlGenerator(
    MigrationsSqlGeneratorDependencies dependencies,
    IRelationalAnnotationProvider annotations
) : SqliteMigrationsSqlGenerator(dependencies, annotations)
{
    public override IReadOnlyList<MigrationCommand> Generate(
        IReadOnlyList<MigrationOperation> operations,
        IModel? model = null,
        MigrationsSqlGenerationOptions options = MigrationsSqlGenerationOptions.Default
    )
    {
        IReadOnlyList<MigrationCommand> commands = base.Generate(
            new TableAlteration(Dependencies, model).Rewrite(operations),
            model,
            options
        );
        if (!commands.Any(ForeignKeySwitch.Is))
        {
            return commands;
        }

        // A script runs in a SQLite shell, where the pragma must precede BEGIN.
        bool isScript = options.HasFlag(MigrationsSqlGenerationOptions.Script);
        List<MigrationCommand> moved = [];
        int start = 0;
        bool isSwitched = false;
        foreach (MigrationCommand command in commands)
        {
            if (ForeignKeySwitch.Is(command))
            {
                isSwitched = true;
                continue;
            }

            if (command.TransactionSuppressed)
            {
                EndGroup();
            }

            moved.Add(command);
            start = command.TransactionSuppressed ? moved.Count : start;
        }

        EndGroup();
        return moved;

        void EndGroup()
        {
            if (isSwitched)
            {
                moved.Insert(start, Create(ForeignKeySwitch.Off, isScript));
                moved.Add(Create(ForeignKeySwitch.On, isScript));
            }

            isSwitched = false;
        }
    }

    protected override void ColumnDefinition(
        string? schema,
        string table,
        string name,
        ColumnOperation operation,
        IModel? model,
        MigrationCommandListBuilder builder
    )
    {
        base.ColumnDefinition(schema, table, name, operation, model, builder);
        if (operation[TableAlteration.Reference] is not AddForeignKeyOperation key)
        {
            return;
        }

        ISqlGenerationHelper helper = Dependencies.SqlGenerationHelper;
        builder
            .Append($" CONSTRAINT {helper.DelimitIdentifier(key.Name)}")
            .Append($" REFERENCES {helper.DelimitIdentifier(key.PrincipalTable)}");
        if (key.PrincipalColumns is [var column])
        {
            builder.Append($" ({helper.DelimitIdentifier(column)})");
        }

        if (key.OnUpdate != ReferentialAction.NoAction)
        {
            builder.Append(" ON UPDATE ");
            ForeignKeyAction(key.OnUpdate, builder);
        }

        if (key.OnDelete != ReferentialAction.NoAction)
        {
            builder.Append(" ON DELETE ");
            ForeignKeyAction(key.OnDelete, builder);
        }
    }

    private MigrationCommand Create(string text, bool isAlone)
    {
        IRelationalCommand command = Dependencies.CommandBuilderFactory.Create().Append(text).AppendLine().Build();
        return new MigrationCommand(command, Dependencies.CurrentContext.Context, Dependencies.Logger, isAlone);
    }
}
