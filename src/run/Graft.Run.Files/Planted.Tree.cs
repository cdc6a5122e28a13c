namespace Graft.Run.Files;

/// <summary><content>Deliberate bugs in the tree, which <c>HistoryTests</c> must find.</content></summary>
internal static partial class Planted
{
    internal const bool UploadSurvivesRun = Id == nameof(UploadSurvivesRun); // a new run keeps staged blocks
}
