using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;

namespace Graft.EntityFrameworkCore.Tests;

/// <summary>A context whose migrations drop the Color column of Things and add a foreign key to Boxes.</summary>
public sealed class Boxes(DbContextOptions<Boxes> options) : DbContext(options)
{
    /// <summary>Builds the model as it is after the given migration.</summary>
    internal static void Build(ModelBuilder modelBuilder, int migration)
    {
        modelBuilder.Entity("Box", box =>
        {
            box.Property<int>("Id");
            box.HasKey("Id");
            box.ToTable("Boxes");
        });
        modelBuilder.Entity("Thing", thing =>
        {
            thing.Property<int>("Id");
            thing.Property<string>("Name");
            thing.HasKey("Id");
            if (migration == 1)
            {
                thing.Property<string>("Color");
            }

            if (migration == 3)
            {
                thing.Property<int>("BoxId");
                thing.HasOne("Box").WithMany().HasForeignKey("BoxId").OnDelete(DeleteBehavior.Cascade);
            }

            thing.ToTable("Things");
        });
    }

    protected override void OnModelCreating(ModelBuilder modelBuilder) => Build(modelBuilder, 3);
}

[DbContext(typeof(Boxes))]
[Migration(Id)]
internal sealed class Colored : Migration
{
    internal const string Id = "20260101000000_Colored";

    protected override void Up(MigrationBuilder migrationBuilder) =>
        migrationBuilder.Sql(
            """
            CREATE TABLE Boxes(Id INTEGER PRIMARY KEY);
            CREATE TABLE Things(Id INTEGER PRIMARY KEY, Name TEXT, Color TEXT);
            """
        );

    protected override void BuildTargetModel(ModelBuilder modelBuilder) => Boxes.Build(modelBuilder, 1);
}

[DbContext(typeof(Boxes))]
[Migration("20260102000000_Plain")]
internal sealed class Plain : Migration
{
    protected override void Up(MigrationBuilder migrationBuilder) => migrationBuilder.DropColumn("Color", "Things");

    protected override void BuildTargetModel(ModelBuilder modelBuilder) => Boxes.Build(modelBuilder, 2);
}

[DbContext(typeof(Boxes))]
[Migration(Id)]
internal sealed class Boxed : Migration
{
    internal const string Id = "20260103000000_Boxed";

    protected override void Up(MigrationBuilder migrationBuilder)
    {
        migrationBuilder.AddColumn<int>("BoxId", "Things", "INTEGER", nullable: false, defaultValue: 1);
        migrationBuilder.AddForeignKey(
            "FK_Things_Boxes",
            "Things",
            "BoxId",
            "Boxes",
            null,
            null,
            "Id",
            onDelete: ReferentialAction.Cascade
        );
    }

    protected override void BuildTargetModel(ModelBuilder modelBuilder) => Boxes.Build(modelBuilder, 3);
}
