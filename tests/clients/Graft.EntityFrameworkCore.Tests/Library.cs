using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;

namespace Graft.EntityFrameworkCore.Tests;

/// <summary>A context of authors and books, created by migrations.</summary>
public sealed class Library(DbContextOptions<Library> options) : DbContext(options)
{
    /// <summary>Builds the model as it is after the given migration.</summary>
    internal static void Build(ModelBuilder modelBuilder, int migration)
    {
        modelBuilder.Entity("Author", author =>
        {
            author.Property<int>("Id").ValueGeneratedOnAdd();
            author.Property<string>("Name").IsRequired();
            author.Property<int?>("Born").IsRequired(migration >= 3);
            author.HasKey("Id");
            if (migration >= 2)
            {
                author.HasAlternateKey("Name");
            }

            author.ToTable("Authors", table =>
            {
                if (migration >= 3)
                {
                    table.HasCheckConstraint("named", "length(Name) > 0");
                }
            });
        });
        modelBuilder.Entity("Book", book =>
        {
            book.Property<int>("Id").ValueGeneratedOnAdd();
            book.Property<int>("AuthorId");
            book.HasKey("Id");
            book.HasOne("Author").WithMany().HasForeignKey("AuthorId").OnDelete(DeleteBehavior.Cascade);
            if (migration >= 3)
            {
                book.Property<int?>("EditorId");
                book.HasOne("Author", "Editor").WithMany().HasForeignKey("EditorId").OnDelete(DeleteBehavior.SetNull);
            }

            book.ToTable("Books");
        });
    }

    protected override void OnModelCreating(ModelBuilder modelBuilder) => Build(modelBuilder, 3);
}

[DbContext(typeof(Library))]
[Migration(Id)]
internal sealed class Tables : Migration
{
    internal const string Id = "20260101000000_Tables";

    protected override void Up(MigrationBuilder migrationBuilder)
    {
        migrationBuilder.CreateTable(
            "Authors",
            static table => new
            {
                Id = table.Column<int>("INTEGER", nullable: false).Annotation("Sqlite:Autoincrement", true),
                Name = table.Column<string>("TEXT", nullable: false),
                Born = table.Column<int>("INTEGER", nullable: true),
            },
            constraints: static table => table.PrimaryKey("PK_Authors", static row => row.Id)
        );
        migrationBuilder.CreateTable(
            "Books",
            static table => new
            {
                Id = table.Column<int>("INTEGER", nullable: false).Annotation("Sqlite:Autoincrement", true),
                AuthorId = table.Column<int>("INTEGER", nullable: false),
            },
            constraints: static table =>
            {
                table.PrimaryKey("PK_Books", static row => row.Id);
                table.ForeignKey(
                    "FK_Books",
                    static row => row.AuthorId,
                    "Authors",
                    "Id",
                    onDelete: ReferentialAction.Cascade
                );
            }
        );
    }

    protected override void Down(MigrationBuilder migrationBuilder)
    {
        migrationBuilder.DropTable("Books");
        migrationBuilder.DropTable("Authors");
    }

    protected override void BuildTargetModel(ModelBuilder modelBuilder) => Library.Build(modelBuilder, 1);
}

/// <summary>SQLite cannot add this constraint to an existing table, so the Authors table is rebuilt.</summary>
[DbContext(typeof(Library))]
[Migration(Id)]
internal sealed class Anew : Migration
{
    internal const string Id = "20260102000000_Anew";

    protected override void Up(MigrationBuilder migrationBuilder) =>
        migrationBuilder.AddUniqueConstraint("AK_Authors_Name", "Authors", "Name");

    protected override void Down(MigrationBuilder migrationBuilder) =>
        migrationBuilder.DropUniqueConstraint("AK_Authors_Name", "Authors");

    protected override void BuildTargetModel(ModelBuilder modelBuilder) => Library.Build(modelBuilder, 2);
}

/// <summary>Changes that SQLite can make to an existing table in place.</summary>
[DbContext(typeof(Library))]
[Migration(Id)]
internal sealed class Altered : Migration
{
    internal const string Id = "20260103000000_Altered";

    protected override void Up(MigrationBuilder migrationBuilder)
    {
        migrationBuilder.AddCheckConstraint("named", "Authors", "length(Name) > 0");
        migrationBuilder.AlterColumn<int>(
            "Born",
            "Authors",
            "INTEGER",
            nullable: false,
            defaultValue: 1900,
            oldType: "INTEGER",
            oldNullable: true
        );
        migrationBuilder.AddColumn<int>("EditorId", "Books", "INTEGER", nullable: true);
        migrationBuilder.AddForeignKey(
            "FK_Books_Editor",
            "Books",
            "EditorId",
            "Authors",
            null,
            null,
            "Id",
            onDelete: ReferentialAction.SetNull
        );
    }

    protected override void Down(MigrationBuilder migrationBuilder)
    {
        migrationBuilder.DropForeignKey("FK_Books_Editor", "Books");
        migrationBuilder.DropColumn("EditorId", "Books");
        migrationBuilder.DropCheckConstraint("named", "Authors");
        migrationBuilder.AlterColumn<int>(
            "Born",
            "Authors",
            "INTEGER",
            nullable: true,
            oldType: "INTEGER",
            oldNullable: false
        );
    }

    protected override void BuildTargetModel(ModelBuilder modelBuilder) => Library.Build(modelBuilder, 3);
}

/// <summary>A context whose only migration fails at its last statement.</summary>
public sealed class Ruin(DbContextOptions<Ruin> options) : DbContext(options);

[DbContext(typeof(Ruin))]
[Migration("20260101000000_Fails")]
internal sealed class Fails : Migration
{
    protected override void Up(MigrationBuilder migrationBuilder)
    {
        migrationBuilder.Sql("CREATE TABLE half(done)");
        migrationBuilder.Sql("INSERT INTO missing VALUES (1) -- the end");
    }
}
