using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Design.Internal;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Migrations.Design;
using Microsoft.EntityFrameworkCore.Scaffolding;
using Microsoft.Extensions.DependencyInjection;

namespace Graft.EntityFrameworkCore.Tests;

/// <summary>Tests the design-time services that <c>dotnet ef</c> calls.</summary>
public sealed class DesignTests(SharedServer server)
{
    private static DesignTimeServicesBuilder Builder =>
        new(typeof(DesignTests).Assembly, typeof(DesignTests).Assembly, new OperationReporter(null), []);

    [Fact]
    public void Scaffolding_needs_no_extension_and_omits_the_tables_of_sqlite_vec()
    {
        using var source = new SqliteConnection("Data Source=:memory:");
        source.Open();
        source.CreateFunction("twice", static (long n) => 2 * n, isDeterministic: true);
        source.CreateFunction("half", static (long n) => n / 2, isDeterministic: true);
        using SqliteCommand create = source.CreateCommand();
        create.CommandText = """
            CREATE TABLE v_notes(n INTEGER CHECK (twice(n) > 0)); CREATE TABLE v_rowids(id);
            CREATE TABLE v_vector_chunks00(vectors); CREATE VIEW near AS SELECT * FROM v;
            CREATE VIEW halves AS SELECT half(n) AS n FROM v_notes; PRAGMA writable_schema=ON;
            INSERT INTO sqlite_master VALUES ('table', 'v', 'v', 0, 'CREATE VIRTUAL TABLE v USING vec0(e float[2])');
            """;
        create.ExecuteNonQuery();
        using ServiceProvider services = (ServiceProvider)Builder.Build("Graft.EntityFrameworkCore");
        using IServiceScope scope = services.CreateScope();

        IEnumerable<string> tables = scope
            .ServiceProvider.GetRequiredService<IDatabaseModelFactory>()
            .Create(source, new DatabaseModelFactoryOptions())
            .Tables.Select(static table => table.Name);

        Assert.Equal(["v_notes", "halves"], tables, StringComparer.Ordinal);
    }

    [Fact]
    [Trait("Tier", "All")]
    public void Scaffolding_reads_the_tables_of_the_cluster()
    {
        using Shop shop = server.CreateShop();
        var order = new Order { Total = 1.5m, Placed = new DateTime(2025, 1, 2) };
        shop.Add(new Customer { Name = "ann", Orders = { order } });
        shop.SaveChanges();
        shop.Database.ExecuteSql($"CREATE TABLE sorted (name TEXT COLLATE NOCASE, half REAL AS (length(name)))");
        shop.Database.ExecuteSql(
            $"""
            CREATE TABLE embedded (id INTEGER PRIMARY KEY, name TEXT, embedding F32_BLOB(3));
            CREATE INDEX by_vector ON embedded (libsql_vector_idx(embedding));
            CREATE UNIQUE INDEX by_expression ON embedded (id, lower(name));
            CREATE INDEX by_name ON embedded (name);
            """
        );
        using ServiceProvider services = (ServiceProvider)Builder.Build("Graft.EntityFrameworkCore");
        using IServiceScope scope = services.CreateScope();

        ScaffoldedModel model = scope
            .ServiceProvider.GetRequiredService<IReverseEngineerScaffolder>()
            .ScaffoldModel(
                server.ConnectionString,
                new DatabaseModelFactoryOptions(),
                new ModelReverseEngineerOptions(),
                new ModelCodeGenerationOptions { ModelNamespace = "Scaffolded", ContextName = "ShopContext" }
            );

        Assert.Contains($"UseGraft(\"{server.ConnectionString}\")", model.ContextFile.Code, StringComparison.Ordinal);
        Assert.Contains("UseCollation(\"NOCASE\")", model.ContextFile.Code, StringComparison.Ordinal);
        Assert.Contains("by_name", model.ContextFile.Code, StringComparison.Ordinal);
        Assert.DoesNotContain("by_expression", model.ContextFile.Code, StringComparison.Ordinal);
        string orders = Assert.Single(model.AdditionalFiles, static file => file.Path == "Order.cs").Code;
        Assert.Contains("public decimal Total", orders, StringComparison.Ordinal);
        Assert.Contains("public DateTime Placed", orders, StringComparison.Ordinal);
        Assert.Contains("public virtual Customer Customer", orders, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "All")]
    public void Migrations_and_compiled_models_are_written_for_a_context()
    {
        using Shop shop = server.OpenShop();
        using ServiceProvider services = (ServiceProvider)Builder.Build(shop);
        using IServiceScope scope = services.CreateScope();

        ScaffoldedMigration migration = scope
            .ServiceProvider.GetRequiredService<IMigrationsScaffolder>()
            .ScaffoldMigration("First", "Shops");
        IReadOnlyCollection<ScaffoldedFile> compiled = scope
            .ServiceProvider.GetRequiredService<ICompiledModelCodeGeneratorSelector>()
            .Select(new CompiledModelCodeGenerationOptions { Language = "C#" })
            .GenerateModel(
                shop.GetService<IDesignTimeModel>().Model,
                new CompiledModelCodeGenerationOptions { ModelNamespace = "Compiled", ContextType = typeof(Shop) }
            );

        Assert.Contains("name: \"Customers\"", migration.MigrationCode, StringComparison.Ordinal);
        Assert.Contains("Sqlite:Autoincrement", migration.MigrationCode, StringComparison.Ordinal);
        Assert.Contains(compiled, static file => file.Code.Contains("ShopModel", StringComparison.Ordinal));
    }
}
