//! The pages of the lessons in `src/learn/pages/`.

mod pages;
mod picture;
